package io.flotilla.node.raft;

import java.util.concurrent.TimeUnit;

/**
 * Decides when a follower's committed entries are worth waking its apply thread for. If nobody
 * waits for the replica, it applies them in batches. The last entries before a pause are found by
 * Ratis's apply thread itself, which polls 100 ms after it was woken.
 *
 * <p>Thread-safe.
 */
final class FollowerApplyPolicy {
  static final int BATCH_ENTRIES = 16;

  /** Bounds the work that a follower has left to do if it is elected, whatever the entries are. */
  static final long BATCH_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private boolean batching;
  private long wokenIndex;
  private long wokenNanos;

  /** Turns batching on or off; returns whether entries may be waiting that are now due. */
  synchronized boolean setBatching(boolean enabled) {
    boolean ended = batching && !enabled;
    batching = enabled;
    return ended;
  }

  /** Whether the entries up to this index may wait; if not, the caller must wake the thread. */
  synchronized boolean mayWait(long committedIndex, long nowNanos) {
    if (batching
        && committedIndex - wokenIndex < BATCH_ENTRIES
        && nowNanos - wokenNanos < BATCH_NANOS) {
      return true;
    }
    wokenIndex = committedIndex;
    wokenNanos = nowNanos;
    return false;
  }
}
