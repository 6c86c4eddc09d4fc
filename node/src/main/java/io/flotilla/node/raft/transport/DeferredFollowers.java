package io.flotilla.node.raft.transport;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Selects the followers that a busy leader does not need for its quorum, and defers their entries
 * into batches (decision 0023). An append costs a follower the same for one small entry as for
 * twenty.
 *
 * <pre>
 *   all get each entry ── several small entries in quick succession ──▶ the fastest get each entry,
 *            ▲                                                          the others periodic batches
 *            └── a pause, a large entry, a stalled commit, a caller needs all, or it is time to compare again
 * </pre>
 *
 * <p>This only delays messages, which Raft tolerates from any network. Entries are held back only
 * while the follower's appender thread is due to call {@link #poll} again soon, so no wake-up is
 * needed when a batch is due.
 *
 * <p>Thread-safe.
 */
public final class DeferredFollowers {
  /** Number of entries sent to all followers to find the fastest. */
  static final int COMPARED_ENTRIES = 8;

  /**
   * The cost of a larger entry is dominated by its size, and a batch of them would delay other
   * traffic on the link.
   */
  static final int SMALL_ENTRY_BYTES = 256 << 10;

  /**
   * A batch is sent early at this many entries, few enough for a leadership transfer to wait for.
   */
  static final int MAX_BATCH_ENTRIES = 64;

  /** A batch is also sent early at this many bytes. */
  static final int MAX_BATCH_BYTES = 1 << 20;

  /** Followers are compared again after this many batch intervals. */
  static final int INTERVALS_PER_SELECTION = 40;

  /** A commit that is pending from one poll to the next counts as stalled. */
  private static final int POLLS_PER_INTERVAL = 5;

  /** What to do with the entries that a follower lacks. */
  public enum Decision {
    SEND,
    /** The follower is deferred, but its appender thread has not noticed yet. */
    SEND_AND_WAKE,
    HOLD
  }

  private final NodeId self;
  private final Supplier<Voters> voters;
  private final LongSupplier nanoTime;
  private final long lagNanos;

  // The fields below are guarded by this.
  private final Set<NodeId> deferred = new HashSet<>();
  private final Set<NodeId> polling = new HashSet<>();
  private final Map<NodeId, Long> minRoundTripNanos = new HashMap<>();
  private long comparedFromIndex;
  private long lastIndex;
  private long appendedNanos;
  private long allNeededUntilNanos;
  private long chosenNanos;
  private long lastPollNanos;
  private long lastIndexAtPoll;
  private long releasedIndex;
  private long releasedNanos;
  private long heldBytes;

  /**
   * @param lag the interval between batches; zero disables deferral
   */
  public DeferredFollowers(
      NodeId self, Supplier<Voters> voters, Duration lag, LongSupplier nanoTime) {
    this.self = self;
    this.voters = voters;
    this.nanoTime = nanoTime;
    this.lagNanos = lag.toNanos();
    this.allNeededUntilNanos = nanoTime.getAsLong();
    this.appendedNanos = allNeededUntilNanos - lagNanos;
  }

  /** The interval between calls to {@link #poll}. */
  long pollIntervalNanos() {
    return lagNanos / POLLS_PER_INTERVAL;
  }

  /** Called before the leader appends an entry. */
  public synchronized void appending(long index, int bytes) {
    long now = nanoTime.getAsLong();
    boolean worthDeferring =
        now - appendedNanos < lagNanos
            && bytes <= SMALL_ENTRY_BYTES
            && now - allNeededUntilNanos >= 0;
    appendedNanos = now;
    lastIndex = index;
    if (!worthDeferring
        || (!deferred.isEmpty() && now - chosenNanos >= INTERVALS_PER_SELECTION * lagNanos)) {
      compareAgain();
    } else if (!deferred.isEmpty()) {
      heldBytes += bytes;
      if (heldBytes >= MAX_BATCH_BYTES || index - releasedIndex >= MAX_BATCH_ENTRIES) {
        release(index, now);
      }
    } else if (index - comparedFromIndex >= COMPARED_ENTRIES) {
      choose(now);
    }
  }

  /** Records that a follower has all entries up to this index on disk, and the round-trip time. */
  synchronized void onAcknowledged(NodeId follower, long index, long tookNanos) {
    if (deferred.isEmpty() && index >= comparedFromIndex) {
      minRoundTripNanos.merge(follower, tookNanos, Math::min);
    }
  }

  private void choose(long now) {
    Voters members = voters.get();
    int needed = members.current().size() / 2;
    List<NodeId> fastest =
        minRoundTripNanos.entrySet().stream()
            .filter(sample -> members.current().contains(sample.getKey()))
            .sorted(Map.Entry.comparingByValue())
            .limit(needed)
            .map(Map.Entry::getKey)
            .toList();
    if (fastest.size() == needed && members.old().isEmpty() && members.current().contains(self)) {
      members.current().stream()
          .filter(voter -> !voter.equals(self) && !fastest.contains(voter))
          .forEach(deferred::add);
    }
    if (deferred.isEmpty()) {
      compareAgain();
      return;
    }
    chosenNanos = now;
    lastPollNanos = now;
    lastIndexAtPoll = lastIndex;
    release(lastIndex, now);
  }

  private void release(long index, long now) {
    releasedIndex = index;
    releasedNanos = now;
    heldBytes = 0;
  }

  /** Sends every entry to all followers until the fastest have been determined again. */
  public synchronized void compareAgain() {
    deferred.clear();
    polling.clear();
    minRoundTripNanos.clear();
    comparedFromIndex = lastIndex;
  }

  /**
   * Sends every entry to all followers for at least this long, because a caller is waiting for
   * them.
   */
  public synchronized void needAll(Duration time) {
    long until = nanoTime.getAsLong() + time.toNanos();
    if (until - allNeededUntilNanos > 0) {
      allNeededUntilNanos = until;
    }
    compareAgain();
  }

  /** The decision for a follower with this next index. */
  public synchronized Decision decide(NodeId follower, long nextIndex) {
    if (!deferred.contains(follower)) {
      return Decision.SEND;
    }
    if (!polling.contains(follower)) {
      return Decision.SEND_AND_WAKE;
    }
    return nextIndex > releasedIndex ? Decision.HOLD : Decision.SEND;
  }

  /**
   * Called by a follower's appender thread before it sends what is due.
   *
   * @return whether entries may be held back from now on; if so, it must call again within {@link
   *     #pollIntervalNanos}
   */
  synchronized boolean poll(NodeId follower, long logEndIndex, long committedIndex) {
    if (!deferred.contains(follower)) {
      return false;
    }
    long now = nanoTime.getAsLong();
    boolean due = now - lastPollNanos >= pollIntervalNanos();
    if ((due && committedIndex < lastIndexAtPoll) || now - appendedNanos >= lagNanos) {
      compareAgain();
      return false;
    }
    if (due) {
      lastPollNanos = now;
      lastIndexAtPoll = logEndIndex;
    }
    if (now - releasedNanos >= lagNanos) {
      release(logEndIndex, now);
    }
    polling.add(follower);
    return true;
  }
}
