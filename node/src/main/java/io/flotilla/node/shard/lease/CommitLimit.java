package io.flotilla.node.shard.lease;

import io.flotilla.node.consensus.ShardLog;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.EntryCodec;
import java.util.HashMap;
import java.util.Map;

/**
 * Keeps a leader from committing an entry that the holder of a lease could miss. A new leader
 * commits nothing until the leases of earlier terms have ended, and later nothing that a follower
 * with a {@link Hold} lacks.
 *
 * <p>Thread-safe. One lock orders holds and commits, and the clock is read under it.
 */
final class CommitLimit {
  static final long NONE = -1;

  private final ShardLog log;
  private final NodeLeases node;
  private final Map<NodeId, Hold> holds = new HashMap<>();

  /** Whether the applied entries have ever turned local reads on. */
  private volatile boolean hasLeases;

  /** The last term whose wait has ended or was unnecessary. */
  private volatile long waitedTerm = NONE;

  private long term = NONE;
  private long electedNanos;

  /** An upper bound of the commit index, once this term has committed an entry. */
  private long allowedIndex = NONE;

  private boolean timerArmed;

  CommitLimit(ShardLog log, NodeLeases node) {
    this.log = log;
    this.node = node;
  }

  /** Call before the log reports the entry that causes it as applied. */
  void setHasLeases(boolean value) {
    hasLeases = value;
  }

  synchronized void elected(long newTerm) {
    if (newTerm > term) {
      term = newTerm;
      electedNanos = node.nanoTime();
      allowedIndex = NONE;
      holds.clear();
    }
  }

  /** See {@code ReplicationHooks.limitCommit}. */
  long limit(long leaderTerm, long quorumIndex) {
    boolean mustWait = leaderTerm != waitedTerm && mayHaveLeases();
    synchronized (this) {
      elected(leaderTerm);
      long now = node.nanoTime();
      long waitNanos = mustWait ? electedNanos + Lease.WAIT_NANOS - now : 0;
      if (waitNanos > 0 || leaderTerm != term) {
        recheckAfter(waitNanos);
        return NONE;
      }
      waitedTerm = term;
      long limit = holds.isEmpty() ? quorumIndex : limitOfHolds(now, quorumIndex);
      assert holds.values().stream().allMatch(hold -> hold.allows(now, limit))
          : "a commit passes an active hold: index=" + limit;
      allowedIndex = Math.max(allowedIndex, limit);
      return limit;
    }
  }

  private boolean mayHaveLeases() {
    long appliedIndex = log.lastApplied().index(); // before the flag, which covers these entries
    return hasLeases || log.mayHaveEntry(appliedIndex, EntryCodec::maySettle);
  }

  private long limitOfHolds(long nowNanos, long quorumIndex) {
    holds.values().removeIf(hold -> hold.isUnused(nowNanos));
    long limit = quorumIndex;
    for (Map.Entry<NodeId, Hold> each : holds.entrySet()) {
      Hold hold = each.getValue();
      if (hold.remainingNanos(nowNanos) > 0) {
        long matchIndex = log.matchIndex(each.getKey());
        hold.recordProgress(nowNanos, matchIndex, quorumIndex);
        if (matchIndex < limit) {
          limit = matchIndex;
          recheckAfter(hold.remainingNanos(nowNanos));
        }
      }
    }
    return limit;
  }

  /** One timer suffices, because it is short: another hold's end is noticed at most that late. */
  private void recheckAfter(long nanos) {
    node.heldCommits.increment();
    if (!timerArmed) {
      timerArmed = true;
      node.home.schedule(this::recheck, Math.clamp(nanos, 0, Lease.RENEWAL_NANOS));
    }
  }

  private void recheck() {
    synchronized (this) {
      timerArmed = false;
    }
    log.recheckCommit();
  }

  /**
   * Holds commits for a follower's lease. Returns {@link LeaseGrant#floorIndex}, or {@link #NONE}
   * to refuse it.
   */
  synchronized long hold(NodeId follower, long leaseTerm) {
    if (leaseTerm != term || allowedIndex == NONE) {
      return NONE;
    }
    long now = node.nanoTime();
    long matchIndex = log.matchIndex(follower);
    Hold hold = holds.computeIfAbsent(follower, unused -> new Hold(now, allowedIndex));
    return hold.extend(now, matchIndex, allowedIndex) ? Math.max(allowedIndex, matchIndex) : NONE;
  }
}
