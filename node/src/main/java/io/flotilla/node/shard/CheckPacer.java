package io.flotilla.node.shard;

import java.util.concurrent.TimeUnit;

/**
 * Limits the consistency checks of all local shards together to a quarter of one CPU. All replicas
 * of a shard compute their digests at the same time, so no quorum would be unaffected. Thread-safe.
 */
final class CheckPacer {
  private static final int ELAPSED_PER_BUSY = 4;

  /** The idle time that counts as credit, so that the check of a small shard never pauses. */
  private static final long MAX_CREDIT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** A longer step has mostly waited for a CPU or a garbage collection. */
  private static final long MAX_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** Shorter pauses accumulate, because each costs two context switches. */
  private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(3);

  private long resumeNanos;

  CheckPacer(long nowNanos) {
    resumeNanos = nowNanos - MAX_CREDIT_NANOS;
  }

  /** Records a step, and returns how long its shard must wait before the next one; 0 if not. */
  synchronized long pauseAfter(long startNanos, long endNanos) {
    long pause =
        Math.max(resumeNanos - endNanos, -MAX_CREDIT_NANOS)
            + ELAPSED_PER_BUSY * Math.min(endNanos - startNanos, MAX_STEP_NANOS);
    resumeNanos = endNanos + pause;
    return pause < MIN_PAUSE_NANOS ? 0 : pause;
  }
}
