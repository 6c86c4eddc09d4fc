package io.flotilla.node.guards;

import java.util.function.BooleanSupplier;

/**
 * Rejects writes when too much of the heap is confirmed to be live ({@link UncountedMemory}). This
 * is the second line of defense: counted bytes ({@link HeapBudgets}) stop writes first, unless much
 * of the heap is memory that they miss.
 *
 * <pre>
 *   100 %  maximum heap: the JVM exits
 *    92 %  the ceiling: entries add no data, even for admitted writes
 *    85 %  writes are rejected
 *    80 %  the threshold (memory.refuse-writes-percent): writes are accepted again
 * </pre>
 *
 * <p>Thread-safe, except that calls of {@link #update} must not overlap.
 */
final class MemoryGuard {
  /**
   * Position of the rejection level between the threshold and the maximum heap, in percent. The
   * margin covers the garbage that G1 leaves in nearly full regions, and prevents flapping.
   */
  private static final int REJECT_PERCENT = 25;

  /** Maximum of that margin, in percent of the heap, so that a low threshold takes effect. */
  private static final int MAX_MARGIN_PERCENT = 5;

  /** Position of the ceiling between the threshold and the maximum heap, in percent. */
  private static final int CEILING_PERCENT = 60;

  /**
   * Minimum threshold for a cache whose keys are known to fit. It evicts keys during every marking
   * cycle, so no sample of its heap is free of garbage.
   */
  private static final int CACHE_PERCENT = 90;

  private final long heapBytes;
  private final int thresholdPercent;
  private final BooleanSupplier isBoundedCache;
  private volatile boolean rejecting;

  /**
   * Creates a guard that initially accepts writes.
   *
   * @param heapBytes the maximum heap size
   * @param isBoundedCache see {@link MaxmemoryLimit#isBoundedCache}
   */
  MemoryGuard(long heapBytes, int thresholdPercent, BooleanSupplier isBoundedCache) {
    this.heapBytes = heapBytes;
    this.thresholdPercent = thresholdPercent;
    this.isBoundedCache = isBoundedCache;
  }

  /**
   * Records the confirmed size of the live heap.
   *
   * @param expectedBytes memory that will be used later. It counts against the rejection level but
   *     not the threshold, or writes would not resume after a burst of requests.
   */
  void update(long liveBytes, long expectedBytes) {
    rejecting =
        liveBytes + expectedBytes >= rejectBytes() || (rejecting && liveBytes >= thresholdBytes());
  }

  /** Whether writes must be rejected. */
  boolean isFull() {
    return rejecting;
  }

  /** Returns the live size below which writes are always accepted. */
  long thresholdBytes() {
    int minPercent = isBoundedCache.getAsBoolean() ? CACHE_PERCENT : 0;
    return heapBytes / 100 * Math.max(thresholdPercent, minPercent);
  }

  /** Returns the live size at which writes are rejected. */
  long rejectBytes() {
    return Math.min(
        aboveThreshold(REJECT_PERCENT), thresholdBytes() + heapBytes / 100 * MAX_MARGIN_PERCENT);
  }

  /** Returns the live size above which entries may add no data. */
  long ceilingBytes() {
    return aboveThreshold(CEILING_PERCENT);
  }

  private long aboveThreshold(int percent) {
    long threshold = thresholdBytes();
    return threshold + (heapBytes - threshold) / 100 * percent;
  }
}
