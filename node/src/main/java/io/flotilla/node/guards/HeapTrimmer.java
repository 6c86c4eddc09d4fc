package io.flotilla.node.guards;

import java.time.Duration;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Returns unused heap to the operating system while the node is nearly idle.
 *
 * <p>G1 grows the heap under load and shrinks it only after a marking cycle, which an idle node
 * never starts. Permanent periodic cycles would cost an idle node CPU time in proportion to its
 * data, and a permanently tight heap would shrink and grow repeatedly under load. So both are
 * enabled only after the heap has grown or data was deleted, and only until the load returns.
 *
 * <p>Only one thread may call {@link #tick}.
 */
public final class HeapTrimmer {
  /** The interval at which to call {@link #tick}. */
  public static final Duration PERIOD = Duration.ofMillis(500);

  /** Several times the allocation rate of a node without clients. */
  private static final long MAX_IDLE_BYTES_PER_SECOND = 16L << 20;

  /** A load that resumes after a shorter pause would need many cycles to grow the heap again. */
  static final Duration MIN_IDLE_TIME = Duration.ofSeconds(10);

  /** Smaller changes, or those below a tenth of the heap, are not worth a marking cycle. */
  private static final long MIN_CHANGE_BYTES = 32L << 20;

  /** The first cycle finds the sparse regions; the second releases them after their evacuation. */
  private static final int CYCLES = 2;

  /** Limits how often a node with bursts of load shrinks its heap and grows it again. */
  static final Duration MIN_INTERVAL = Duration.ofSeconds(30);

  /** The same limit while the load that grew the heap continues, and would grow it again. */
  private static final Duration STEADY_LOAD_INTERVAL = Duration.ofMinutes(30);

  /** A load has ended if the allocation rate is below this share of its peak. */
  private static final double ENDED_LOAD_SHARE = 0.25;

  /** It must also be below this, which a follower exceeds with a few thousand writes a second. */
  private static final long ENDED_LOAD_BYTES_PER_SECOND = 4L << 20;

  /** The peak is that of a moving average over about this many ticks. */
  private static final int SMOOTHING_TICKS = 10;

  /** The garbage collector. */
  interface Collector {
    long committedBytes();

    /** Returns the bytes allocated since startup. */
    long allocatedBytes();

    /** Returns the number of completed marking cycles. */
    long cycles();

    /** Starts or stops running concurrent cycles that shrink the heap to its contents. */
    void setTrimming(boolean enabled);
  }

  private final Collector collector;
  private final LongSupplier dataBytes;
  private final LongSupplier nanoTime;

  private long lastNanos;
  private long lastAllocatedBytes;
  private long trimmedHeapBytes;
  private long peakDataBytes;
  private long trimmedNanos;
  private long busyNanos;
  private double averageRate;
  private double peakRate;
  private boolean trimming;
  private long lastCycle;

  HeapTrimmer(Collector collector, LongSupplier dataBytes, LongSupplier nanoTime) {
    this.collector = collector;
    this.dataBytes = dataBytes;
    this.nanoTime = nanoTime;
    lastNanos = nanoTime.getAsLong();
    trimmedNanos = lastNanos - STEADY_LOAD_INTERVAL.toNanos();
    busyNanos = trimmedNanos;
    lastAllocatedBytes = collector.allocatedBytes();
    trimmedHeapBytes = collector.committedBytes();
  }

  /** Returns a trimmer for this JVM, or null if its collector or flags do not allow one. */
  public static @Nullable HeapTrimmer ofProcess(LongSupplier dataBytes) {
    G1Collector g1 = G1Collector.ofProcess();
    return g1 == null || !g1.resizesHeap()
        ? null
        : new HeapTrimmer(g1, dataBytes, System::nanoTime);
  }

  /** Starts or stops trimming, and returns whether it is in progress. */
  public boolean tick() {
    long now = nanoTime.getAsLong();
    long allocated = collector.allocatedBytes();
    double rate = (allocated - lastAllocatedBytes) * 1e9 / Math.max(1, now - lastNanos);
    boolean idle = rate <= MAX_IDLE_BYTES_PER_SECOND;
    busyNanos = idle ? busyNanos : now;
    averageRate += (rate - averageRate) / SMOOTHING_TICKS;
    peakRate = Math.max(peakRate, averageRate);
    lastNanos = now;
    lastAllocatedBytes = allocated;
    long data = dataBytes.getAsLong();
    peakDataBytes = Math.max(peakDataBytes, data);

    if (trimming && collector.cycles() >= lastCycle) {
      trimmedHeapBytes = collector.committedBytes();
      peakDataBytes = data;
      trimmedNanos = now;
      averageRate = 0;
      peakRate = 0;
      setTrimming(false);
    } else if (trimming && !idle) {
      setTrimming(false);
    } else if (!trimming && idle && isDue(now - trimmedNanos, rate, data)) {
      lastCycle = collector.cycles() + CYCLES;
      setTrimming(true);
    }
    return trimming;
  }

  private boolean isDue(long elapsedNanos, double rate, long data) {
    if (elapsedNanos < MIN_INTERVAL.toNanos()) {
      return false;
    }
    boolean countsGrowth =
        lastNanos - busyNanos >= MIN_IDLE_TIME.toNanos()
            && (rate <= Math.min(peakRate * ENDED_LOAD_SHARE, ENDED_LOAD_BYTES_PER_SECOND)
                || elapsedNanos >= STEADY_LOAD_INTERVAL.toNanos());
    long growth = countsGrowth ? collector.committedBytes() - trimmedHeapBytes : 0;
    long change = Math.max(growth, peakDataBytes - data);
    return change >= Math.max(MIN_CHANGE_BYTES, trimmedHeapBytes / 10);
  }

  private void setTrimming(boolean enabled) {
    trimming = enabled;
    collector.setTrimming(enabled);
  }
}
