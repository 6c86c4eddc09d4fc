package io.flotilla.node.timing;

/**
 * Aligns periodic work to the multiples of its period on the monotonic clock. Waking a thread costs
 * more than most periodic work does, and aligned tasks share their wakeups and socket writes.
 */
public final class Ticks {
  private Ticks() {}

  /**
   * Returns the time of the next run, which is at most a period away. After a late run it is still
   * half a period away, so that runs never follow each other at once.
   */
  public static long next(long nowNanos, long periodNanos) {
    return nowNanos + Math.max(periodNanos / 2, untilTickNanos(nowNanos, periodNanos));
  }

  public static long untilTickNanos(long nowNanos, long periodNanos) {
    return periodNanos - Math.floorMod(nowNanos, periodNanos);
  }

  /** Returns the time from now until {@link #next}. */
  public static long delayNanos(long periodNanos) {
    long nowNanos = System.nanoTime();
    return next(nowNanos, periodNanos) - nowNanos;
  }

  /** Whether there was a tick between the two times. Unlike their difference, it ignores jitter. */
  public static boolean occurred(long sinceNanos, long nowNanos, long periodNanos) {
    return Math.floorDiv(sinceNanos, periodNanos) != Math.floorDiv(nowNanos, periodNanos);
  }
}
