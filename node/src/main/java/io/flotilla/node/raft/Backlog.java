package io.flotilla.node.raft;

import java.time.Duration;

/**
 * Detects that a replica applies its committed entries late, as it does while it replays its log or
 * loads a snapshot. The lag is measured in time, because one entry can take seconds.
 *
 * <p>One thread updates it, and any may read it.
 */
final class Backlog {
  /** Well above the 100 ms by which a follower that applies in batches lags. */
  static final Duration MAX_LAG = Duration.ofMillis(500);

  /** A commit index that the replica has yet to reach, and when it was first seen. */
  private long awaitedIndex = -1;

  private long awaitedNanos;
  private volatile boolean exists;

  void update(long appliedIndex, long committedIndex, long nowNanos) {
    if (appliedIndex >= committedIndex) {
      awaitedIndex = -1;
      exists = false;
      return;
    }
    boolean late = awaitedIndex >= 0 && nowNanos - awaitedNanos > MAX_LAG.toNanos();
    if (awaitedIndex < 0 || appliedIndex >= awaitedIndex) {
      awaitedIndex = committedIndex;
      awaitedNanos = nowNanos;
      exists &= late;
    } else {
      exists |= late;
    }
  }

  boolean exists() {
    return exists;
  }
}
