package io.flotilla.node.guards;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Rejects writes when garbage collections leave too much of the heap in use. This is the second
 * line of defense: counted bytes ({@link HeapBudgets}) stop writes first, unless much of the heap
 * is memory that they miss.
 *
 * <pre>
 *   100 %  maximum heap: the JVM exits
 *    92 %  the ceiling: entries add no data, even for admitted writes
 *    85 %  writes are rejected immediately
 *    80 %  the threshold (memory.refuse-writes-percent): rejected if a forced GC does not help
 *    76 %  writes are accepted again
 * </pre>
 *
 * <p>The input is the heap usage after each collection ({@link LiveHeap}). It includes dead
 * old-generation objects, which only a whole-heap collection finds. G1 starts one at its own
 * discretion, and never while nothing allocates, as when all writes are rejected. The guard
 * therefore forces a full collection before it rejects writes, and repeats it while rejecting;
 * otherwise it would never notice that keys were deleted. The result arrives slightly later on
 * another thread, and the guard waits for it. While the JVM runs collections of its own, which also
 * free memory, the guard forces them less often.
 *
 * <p>Usage must fall a few percent below the threshold to clear it, which prevents flapping. The
 * clock is injected. Thread-safe.
 */
final class MemoryGuard {
  /**
   * Margin above the threshold, in percent of the heap, at which writes are rejected without
   * waiting for a forced collection.
   */
  private static final int URGENT_MARGIN_PERCENT = 5;

  /**
   * Minimum threshold for a cache whose keys are known to fit. Its heap is always full of evicted
   * keys, which G1 lets accumulate up to its own 10% reserve; below that there is no reason to
   * force a collection or reject writes.
   */
  private static final int CACHE_PERCENT = 90;

  /** Position of the ceiling between the threshold and the maximum heap, in percent. */
  private static final int CEILING_PERCENT = 60;

  /** How far below the threshold, in percent of it, writes are accepted again. */
  private static final int HYSTERESIS_PERCENT = 5;

  /**
   * Delay before a forced collection is evaluated, because its result is reported slightly later.
   */
  static final Duration SETTLE_DELAY = Duration.ofSeconds(1);

  /**
   * Minimum interval between forced collections. Each one pauses the node; a concurrent cycle would
   * help little, because it frees no region that contains live objects.
   */
  static final Duration MIN_GC_INTERVAL = Duration.ofSeconds(10);

  /**
   * The same interval while the JVM runs its own collections, which free what the last one found
   * dead.
   */
  static final Duration BUSY_GC_INTERVAL = Duration.ofSeconds(30);

  /**
   * The interval is also at least this multiple of the last pause, which lasts seconds on a large
   * heap.
   */
  static final int PAUSE_MULTIPLE = 100;

  /**
   * Minimum interval, also as a multiple of the last pause, while writes are rejected although the
   * last forced collection freed enough. The heap is then probably full of garbage.
   */
  private static final Duration UNCONFIRMED_INTERVAL = Duration.ofSeconds(1);

  private static final int UNCONFIRMED_PAUSE_MULTIPLE = 20;

  private final long heapBytes;
  private final int rejectPercent;
  private final BooleanSupplier isBoundedCache;
  private final Consumer<LongConsumer> collector;
  private final LongSupplier nanoTime;
  private volatile long liveBytes;
  private volatile boolean rejecting;
  private boolean collecting;
  private boolean gcDidNotHelp;
  private boolean sawUnforcedGc;
  private long collectedNanos;
  private long lastPauseNanos;

  /**
   * Creates a guard that initially accepts writes.
   *
   * @param heapBytes the maximum heap size
   * @param isBoundedCache see {@link MaxmemoryLimit#isBoundedCache}
   * @param collector requests a full collection and then reports its duration in nanoseconds
   */
  MemoryGuard(
      long heapBytes,
      int rejectPercent,
      BooleanSupplier isBoundedCache,
      Consumer<LongConsumer> collector,
      LongSupplier nanoTime) {
    this.heapBytes = heapBytes;
    this.rejectPercent = rejectPercent;
    this.isBoundedCache = isBoundedCache;
    this.collector = collector;
    this.nanoTime = nanoTime;
    this.collectedNanos = nanoTime.getAsLong() - BUSY_GC_INTERVAL.toNanos();
  }

  /** Records the heap usage after a collection. */
  synchronized void onCollection(long bytes) {
    liveBytes = bytes;
    sawUnforcedGc |= !collecting && sinceCollected() >= SETTLE_DELAY.toNanos();
    evaluate();
  }

  /** Records that data was deleted, so that at most this much is live now. */
  synchronized void onDataDeleted(long bytes) {
    liveBytes = Math.min(liveBytes, bytes);
  }

  /** Whether a requested collection is still needed. */
  boolean needsCollection() {
    return rejecting || liveBytes >= thresholdBytes();
  }

  /** Reevaluates the state. Must be called at least once a second. */
  synchronized void evaluate() {
    long threshold = thresholdBytes();
    boolean over = liveBytes >= threshold;
    gcDidNotHelp &= over;
    if (rejecting ? liveBytes < resumeBytes(threshold) : over && (isUrgent() || isConfirmed())) {
      rejecting = !rejecting;
    }
    if ((over || rejecting) && mayForceGc()) {
      collecting = true;
      collector.accept(this::collected);
    }
  }

  private boolean isUrgent() {
    return liveBytes >= percentOfHeap(Math.min(100, thresholdPercent() + URGENT_MARGIN_PERCENT));
  }

  private boolean isConfirmed() {
    return gcDidNotHelp && sinceCollected() >= SETTLE_DELAY.toNanos();
  }

  private boolean mayForceGc() {
    return !collecting && !(gcDidNotHelp && !rejecting) && sinceCollected() >= minIntervalNanos();
  }

  private long minIntervalNanos() {
    if (rejecting && !gcDidNotHelp && liveBytes >= thresholdBytes()) {
      return Math.max(UNCONFIRMED_INTERVAL.toNanos(), UNCONFIRMED_PAUSE_MULTIPLE * lastPauseNanos);
    }
    Duration interval = rejecting && sawUnforcedGc ? BUSY_GC_INTERVAL : MIN_GC_INTERVAL;
    return Math.max(interval.toNanos(), PAUSE_MULTIPLE * lastPauseNanos);
  }

  private synchronized void collected(long pauseNanos) {
    collecting = false;
    gcDidNotHelp = liveBytes >= thresholdBytes(); // A lower value may still be reported.
    sawUnforcedGc = false;
    collectedNanos = nanoTime.getAsLong();
    lastPauseNanos = pauseNanos;
  }

  private long sinceCollected() {
    return nanoTime.getAsLong() - collectedNanos;
  }

  /** Whether writes must be rejected. */
  boolean isFull() {
    return rejecting;
  }

  /** Returns the heap usage after the last collection. */
  long liveBytes() {
    return liveBytes;
  }

  /** Returns the usage above which writes are rejected. */
  long thresholdBytes() {
    return percentOfHeap(thresholdPercent());
  }

  /** Returns the usage above which entries may add no data. */
  long ceilingBytes() {
    long threshold = thresholdBytes();
    return threshold + (heapBytes - threshold) / 100 * CEILING_PERCENT;
  }

  private int thresholdPercent() {
    return isBoundedCache.getAsBoolean() ? Math.max(rejectPercent, CACHE_PERCENT) : rejectPercent;
  }

  private long percentOfHeap(int percent) {
    return heapBytes / 100 * percent;
  }

  private static long resumeBytes(long threshold) {
    return threshold - threshold / 100 * HYSTERESIS_PERCENT;
  }
}
