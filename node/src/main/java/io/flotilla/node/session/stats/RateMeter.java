package io.flotilla.node.session.stats;

/**
 * Measures a counter's growth rate from its last few samples.
 *
 * <p>Redis takes sixteen samples in 1.6 seconds. Here a sample sums the counters of all commands,
 * and one per second costs an idle node nothing. Thread-safe.
 */
public final class RateMeter {
  /** Samples kept. The rate covers at most this many sampling intervals, minus one. */
  private static final int MAX_SAMPLES = 4;

  private final long[] counts = new long[MAX_SAMPLES];
  private final long[] nanos = new long[MAX_SAMPLES];
  private int samples;

  /**
   * Records the current count. A count below the previous one means that the counter was reset,
   * which restarts the rate.
   */
  public synchronized void sample(long count, long atNanos) {
    if (samples > 0 && count < counts[samples - 1]) {
      samples = 0;
    }
    if (samples == MAX_SAMPLES) {
      System.arraycopy(counts, 1, counts, 0, MAX_SAMPLES - 1);
      System.arraycopy(nanos, 1, nanos, 0, MAX_SAMPLES - 1);
      samples--;
    }
    counts[samples] = count;
    nanos[samples] = atNanos;
    samples++;
  }

  /** The rate per second between the oldest and the newest sample; 0 with fewer than two. */
  public synchronized long perSecond() {
    if (samples < 2) {
      return 0;
    }
    long elapsedNanos = nanos[samples - 1] - nanos[0];
    return elapsedNanos <= 0
        ? 0
        : Math.round((counts[samples - 1] - counts[0]) * 1e9 / elapsedNanos);
  }
}
