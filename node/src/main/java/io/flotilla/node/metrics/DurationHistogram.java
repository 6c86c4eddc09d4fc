package io.flotilla.node.metrics;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A histogram of durations whose bucket bounds are power-of-two multiples of about a microsecond,
 * as in Redis's LATENCY HISTOGRAM. For percentiles, each bucket is divided into equal steps.
 *
 * <p>It is on the hot path of every command, so it costs no more than the counter and sum that it
 * replaces: one atomic increment, one adder and no allocation. HdrHistogram's concurrent recorders
 * were rejected because they need several atomic operations and are more precise than needed.
 *
 * <p>Thread-safe. Reads are not atomic snapshots.
 */
public final class DurationHistogram {
  /**
   * The bounds reach 2²⁷ × 1.024 µs = 137 s, longer than any request deadline. The last bucket is
   * unbounded.
   */
  public static final int BUCKETS = 29;

  private static final int MIN_BITS = 10; // 1024 ns

  // Nodes exchange step counts for the console, so the bounds of the steps must not change.
  private static final int STEP_BITS = 3;
  private static final int STEPS = 1 << STEP_BITS;

  private final AtomicLongArray counts = new AtomicLongArray(BUCKETS * STEPS);

  /** Most commands are never called, and all are counted every second. */
  private volatile boolean used;

  private final LongAdder nanos = new LongAdder();
  private volatile @Nullable LongConsumer listener;

  /** Records one duration. */
  public void record(long durationNanos) {
    int bucket = bucket(durationNanos);
    int step =
        Math.clamp((durationNanos - 1 - lowerNanos(bucket)) >> stepBits(bucket), 0, STEPS - 1);
    if (!used) {
      used = true;
    }
    counts.getAndIncrement(bucket * STEPS + step);
    nanos.add(durationNanos);
    LongConsumer current = listener;
    if (current != null) {
      current.accept(durationNanos);
    }
  }

  /** Sets a listener that receives every duration on the recording thread. */
  void setListener(LongConsumer newListener) {
    listener = newListener;
  }

  private static long lowerNanos(int bucket) {
    return bucket == 0 ? 0 : 1L << (MIN_BITS + bucket - 1);
  }

  private static int stepBits(int bucket) {
    return MIN_BITS + Math.max(0, bucket - 1) - STEP_BITS;
  }

  /**
   * Returns the given percentile, rounded up by at most an eighth, or 0 if nothing was recorded.
   */
  public long percentileNanos(double percent) {
    return percentileNanos(stepCounts(List.of(this)), percent);
  }

  /** Returns the count of every step, summed over the histograms. */
  public static long[] stepCounts(List<DurationHistogram> histograms) {
    long[] sums = new long[BUCKETS * STEPS];
    for (DurationHistogram histogram : histograms) {
      for (int i = 0; i < sums.length; i++) {
        sums[i] += histogram.counts.get(i);
      }
    }
    return sums;
  }

  /** Returns a percentile of these {@link #stepCounts}, or 0 if all of them are 0. */
  public static long percentileNanos(long[] stepCounts, double percent) {
    long remaining = Math.max(1, Math.round(Arrays.stream(stepCounts).sum() * percent / 100));
    for (int i = 0; i < stepCounts.length; i++) {
      remaining -= stepCounts[i];
      if (remaining <= 0) {
        return lowerNanos(i / STEPS) + ((i % STEPS + 1L) << stepBits(i / STEPS));
      }
    }
    return 0;
  }

  static int bucket(long durationNanos) {
    if (durationNanos <= 1L << MIN_BITS) {
      return 0;
    }
    int bits = Long.SIZE - Long.numberOfLeadingZeros((durationNanos - 1) >> MIN_BITS);
    return Math.min(bits, BUCKETS - 1);
  }

  /** Returns a bucket's upper bound in nanoseconds; {@code Long.MAX_VALUE} for the last bucket. */
  public static long upperNanos(int bucket) {
    return bucket == BUCKETS - 1 ? Long.MAX_VALUE : 1L << (MIN_BITS + bucket);
  }

  /** Returns the total count over all buckets. */
  public long count() {
    if (!used) {
      return 0;
    }
    long count = 0;
    for (int i = 0; i < counts.length(); i++) {
      count += counts.get(i);
    }
    return count;
  }

  /** Returns the count of one bucket (not cumulative). */
  public long count(int bucket) {
    long count = 0;
    for (int step = 0; step < STEPS; step++) {
      count += counts.get(bucket * STEPS + step);
    }
    return count;
  }

  /** Returns the sum of all durations. */
  public long sumNanos() {
    return nanos.sum();
  }

  /** Resets the histogram. */
  public void reset() {
    for (int i = 0; i < counts.length(); i++) {
      counts.set(i, 0);
    }
    nanos.reset();
  }
}
