package io.flotilla.node.raft;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Measures how long a leader has had uncommitted entries.
 *
 * <p>Without a quorum, entries stay uncommitted for a long time, which must be reported. Entries
 * replicated on a quorum should commit immediately, but a leader has been observed to stop
 * advancing its commit index although every member had the entry; such a stall must be broken.
 *
 * <p>Thread-safe; the caller supplies the time.
 */
final class CommitStallDetector {
  private boolean pending;
  private boolean stalled;
  private long committed = -1;
  private long quorumIndex = -1;
  private long pendingSinceNanos;
  private long stalledSinceNanos;

  /**
   * Records the leader's current state.
   *
   * @param nowCommitted its commit index
   * @param nowQuorumIndex the last index stored on the leader and a quorum
   * @param last the last index in its log
   */
  synchronized void update(long nowCommitted, long nowQuorumIndex, long last, long nowNanos) {
    boolean nowPending = last > nowCommitted;
    if (!pending || !nowPending || nowCommitted != committed) {
      pendingSinceNanos = nowNanos;
    }
    boolean nowStalled = nowQuorumIndex > nowCommitted;
    if (!stalled || !nowStalled || nowCommitted != committed || nowQuorumIndex != quorumIndex) {
      stalledSinceNanos = nowNanos;
    }
    pending = nowPending;
    stalled = nowStalled;
    committed = nowCommitted;
    quorumIndex = nowQuorumIndex;
  }

  /**
   * How long entries have been pending without any commit, in milliseconds; 0 if none is pending.
   */
  synchronized long pendingMillis(long nowNanos) {
    return pending ? TimeUnit.NANOSECONDS.toMillis(nowNanos - pendingSinceNanos) : 0;
  }

  /**
   * How long the same entries have been on a quorum without being committed, in milliseconds; 0 if
   * there are none. A follower that catches up on an earlier leader's entries resets the timer,
   * since those commit only with an entry of the current term.
   */
  synchronized long stalledMillis(long nowNanos) {
    return stalled ? TimeUnit.NANOSECONDS.toMillis(nowNanos - stalledSinceNanos) : 0;
  }

  /**
   * The last index stored on more than half of the voters; -1 if there is none.
   *
   * @param indexes each voter's match index; a missing voter has no entries
   */
  static long quorumMatchIndex(Set<NodeId> voters, Map<NodeId, Long> indexes) {
    long[] sorted = voters.stream().mapToLong(v -> indexes.getOrDefault(v, -1L)).sorted().toArray();
    return sorted.length == 0 ? -1 : sorted[(sorted.length - 1) / 2];
  }
}
