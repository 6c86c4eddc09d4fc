package io.flotilla.node.metrics;

import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * How long something took, each time that it was done: counted in buckets whose bounds are powers
 * of two of about a microsecond, as those of Redis's LATENCY HISTOGRAM. For percentiles each is cut
 * into equal steps.
 *
 * <p>It stands on the road of every command, so it is what a counter and a sum would cost, which it
 * replaces: one atomic increment and one adder, no allocation. HdrHistogram's concurrent recorders
 * were rejected for this place: several atomic steps each, and finer than anybody reads.
 *
 * <p>Any thread. What is read is of about one moment.
 */
public final class Durations {
  /** The bounds reach 2²⁷ × 1.024 µs, 137 s: longer than any deadline. The last has no bound. */
  public static final int BUCKETS = 29;

  private static final int LEAST_BITS = 10; // 1024 ns

  private static final int STEP_BITS = 3;
  private static final int STEPS = 1 << STEP_BITS;

  private final AtomicLongArray counts = new AtomicLongArray(BUCKETS * STEPS);
  private final LongAdder nanos = new LongAdder();
  private volatile @Nullable LongConsumer listener;

  /** Once more, and so long. */
  public void record(long tookNanos) {
    int bucket = bucket(tookNanos);
    int step = Math.clamp((tookNanos - 1 - lowerNanos(bucket)) >> stepBits(bucket), 0, STEPS - 1);
    counts.getAndIncrement(bucket * STEPS + step);
    nanos.add(tookNanos);
    LongConsumer told = listener;
    if (told != null) {
      told.accept(tookNanos);
    }
  }

  /** Each time is told to this one too, on the thread that records it. */
  void alsoTell(LongConsumer tookNanos) {
    listener = tookNanos;
  }

  private static long lowerNanos(int bucket) {
    return bucket == 0 ? 0 : 1L << (LEAST_BITS + bucket - 1);
  }

  private static int stepBits(int bucket) {
    return LEAST_BITS + Math.max(0, bucket - 1) - STEP_BITS;
  }

  /**
   * The time that so many percent did not exceed, rounded up by at most an eighth; 0 if nothing was
   * done.
   */
  public long percentileNanos(double percent) {
    long missing = Math.max(1, Math.round(count() * percent / 100));
    for (int i = 0; i < counts.length(); i++) {
      missing -= counts.get(i);
      if (missing <= 0) {
        return lowerNanos(i / STEPS) + ((i % STEPS + 1L) << stepBits(i / STEPS));
      }
    }
    return 0;
  }

  static int bucket(long tookNanos) {
    if (tookNanos <= 1L << LEAST_BITS) {
      return 0;
    }
    int bits = Long.SIZE - Long.numberOfLeadingZeros((tookNanos - 1) >> LEAST_BITS);
    return Math.min(bits, BUCKETS - 1);
  }

  /** The longest time of a bucket, nanoseconds; the last one's is the longest there is. */
  public static long upperNanos(int bucket) {
    return bucket == BUCKETS - 1 ? Long.MAX_VALUE : 1L << (LEAST_BITS + bucket);
  }

  /** How often it was done, over all buckets. */
  public long count() {
    long count = 0;
    for (int i = 0; i < counts.length(); i++) {
      count += counts.get(i);
    }
    return count;
  }

  /** How often it took so long as this bucket says, and not so long as the one before. */
  public long count(int bucket) {
    long count = 0;
    for (int step = 0; step < STEPS; step++) {
      count += counts.get(bucket * STEPS + step);
    }
    return count;
  }

  /** How long it took in all. */
  public long sumNanos() {
    return nanos.sum();
  }

  /** Sets all to zero. */
  public void reset() {
    for (int i = 0; i < counts.length(); i++) {
      counts.set(i, 0);
    }
    nanos.reset();
  }
}
