package io.flotilla.node.guards;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Refuses writes when garbage collections leave too much of the heap in use. This is the second
 * line of defense: counted bytes ({@link HeapBudgets}) stop writes first, unless much of the heap
 * is memory that they miss.
 *
 * <pre>
 *   100 %  the heap: the JVM ends the process
 *    92 %  the ceiling: entries add no data, even that of admitted writes
 *    85 %  refused at once
 *    80 %  the mark (memory.refuse-writes-percent): refused if a forced collection does not help
 *    76 %  accepted again
 * </pre>
 *
 * <p>The measure is what collections leave ({@link LiveHeap}). That has dead objects in it: old
 * ones are only found dead by a collection that looks at all of them, which G1 begins when it
 * likes, and not at all while nobody allocates, as when all writes are refused. So the guard asks
 * for such a collection, before it refuses and, while it does, again and again: else it would never
 * learn that keys were deleted. What it has left is told a moment later, on another thread, and is
 * waited for; where collections come by themselves, which give back too, it is asked more rarely.
 *
 * <p>Marks are left again only some percent below, so that a heap at the mark does not flap. Time
 * is an argument but for its source; any thread.
 */
final class MemoryGuard {
  /** How far above the mark, in percent of the heap, there is no time left to ask. */
  private static final int HASTE_PERCENT = 5;

  /**
   * The least mark of a cache whose keys are known to fit. Its heap is always full of evicted ones,
   * which G1 lets pile up to its own reserve of a tenth: below that there is no reason to stop the
   * node for a collection, or to refuse.
   */
  private static final int CACHE_PERCENT = 90;

  /** Where the ceiling lies between the mark and the whole heap, in percent. */
  private static final int CEILING_PERCENT = 60;

  /** How far below the mark, in percent of it, writes are taken again. */
  private static final int HYSTERESIS_PERCENT = 5;

  /** How long after an asked collection it is judged: what it has left is told a moment later. */
  static final Duration SETTLE = Duration.ofSeconds(1);

  /**
   * The shortest time between two collections that are asked for. The node stands still for each;
   * one that marks beside it gives back no region that has anything live in it, so it helps little.
   */
  static final Duration ASK_EVERY = Duration.ofSeconds(10);

  /** The same while others come by themselves, which give back what the last has found. */
  static final Duration ASK_EVERY_OF_BUSY = Duration.ofSeconds(30);

  /** … and at least so many times as long as the last one took: on a large heap that is seconds. */
  static final int ASK_EVERY_SO_MANY_TIMES_ITS_LENGTH = 100;

  /**
   * The shortest interval, also as a multiple of the last pause, while writes are refused although
   * the last forced collection freed enough. The heap is then probably full of garbage.
   */
  private static final Duration UNCONFIRMED_INTERVAL = Duration.ofSeconds(1);

  private static final int UNCONFIRMED_PAUSE_MULTIPLE = 20;

  private final long heapBytes;
  private final int refusePercent;
  private final BooleanSupplier isBoundedCache;
  private final Consumer<LongConsumer> collector;
  private final LongSupplier nanoTime;
  private volatile long liveBytes;
  private volatile boolean refusing;
  private boolean collecting;
  private boolean helpless;
  private boolean others;
  private long collectedNanos;
  private long tookNanos;

  /**
   * A guard that takes writes.
   *
   * @param heapBytes what the heap grows to
   * @param isBoundedCache see {@link DataLimit#isBoundedCache}
   * @param collector requests a full collection, and afterwards passes on its length in nanoseconds
   */
  MemoryGuard(
      long heapBytes,
      int refusePercent,
      BooleanSupplier isBoundedCache,
      Consumer<LongConsumer> collector,
      LongSupplier nanoTime) {
    this.heapBytes = heapBytes;
    this.refusePercent = refusePercent;
    this.isBoundedCache = isBoundedCache;
    this.collector = collector;
    this.nanoTime = nanoTime;
    this.collectedNanos = nanoTime.getAsLong() - ASK_EVERY_OF_BUSY.toNanos();
  }

  /** A collection has left so much. */
  synchronized void left(long bytes) {
    liveBytes = bytes;
    others |= !collecting && sinceCollected() >= SETTLE.toNanos();
    look();
  }

  /** Data was deleted, so that at most this much is live now. */
  synchronized void shrank(long bytes) {
    liveBytes = Math.min(liveBytes, bytes);
  }

  /** Whether a collection that was requested is still of use. */
  boolean needsCollection() {
    return refusing || liveBytes >= markBytes();
  }

  /** Judges what is known, now; at least every second. */
  synchronized void look() {
    long mark = markBytes();
    boolean over = liveBytes >= mark;
    helpless &= over;
    if (refusing ? liveBytes < leaveBytes(mark) : over && (isHasty() || isConfirmed())) {
      refusing = !refusing;
    }
    if ((over || refusing) && mayAsk()) {
      collecting = true;
      collector.accept(this::collected);
    }
  }

  private boolean isHasty() {
    return liveBytes >= percentOfHeap(Math.min(100, markPercent() + HASTE_PERCENT));
  }

  private boolean isConfirmed() {
    return helpless && sinceCollected() >= SETTLE.toNanos();
  }

  private boolean mayAsk() {
    return !collecting && !(helpless && !refusing) && sinceCollected() >= minIntervalNanos();
  }

  private long minIntervalNanos() {
    if (refusing && !helpless && liveBytes >= markBytes()) {
      return Math.max(UNCONFIRMED_INTERVAL.toNanos(), UNCONFIRMED_PAUSE_MULTIPLE * tookNanos);
    }
    Duration least = refusing && others ? ASK_EVERY_OF_BUSY : ASK_EVERY;
    return Math.max(least.toNanos(), ASK_EVERY_SO_MANY_TIMES_ITS_LENGTH * tookNanos);
  }

  private synchronized void collected(long pauseNanos) {
    collecting = false;
    helpless = liveBytes >= markBytes(); // It may yet be told to have left less.
    others = false;
    collectedNanos = nanoTime.getAsLong();
    tookNanos = pauseNanos;
  }

  private long sinceCollected() {
    return nanoTime.getAsLong() - collectedNanos;
  }

  /** Whether writes are to be refused. */
  boolean isFull() {
    return refusing;
  }

  /** What the last collection has left. */
  long liveBytes() {
    return liveBytes;
  }

  /** Above this writes are refused. */
  long markBytes() {
    return percentOfHeap(markPercent());
  }

  /** Above this, entries may add no data. */
  long ceilingBytes() {
    long mark = markBytes();
    return mark + (heapBytes - mark) / 100 * CEILING_PERCENT;
  }

  private int markPercent() {
    return isBoundedCache.getAsBoolean() ? Math.max(refusePercent, CACHE_PERCENT) : refusePercent;
  }

  private long percentOfHeap(int percent) {
    return heapBytes / 100 * percent;
  }

  private static long leaveBytes(long mark) {
    return mark - mark / 100 * HYSTERESIS_PERCENT;
  }
}
