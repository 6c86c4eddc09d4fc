package io.flotilla.node.guards;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.ThreadMXBean;
import com.sun.management.VMOption;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Controls G1 through the JVM flags that can change at run time.
 *
 * <p>Cycles are requested as periodic collections, which G1 starts within a second. Unlike {@code
 * System.gc()}, they are concurrent without a startup flag, and they run the pending mixed
 * collections instead of abandoning them. Thread-safe.
 */
final class G1Collector implements HeapTrimmer.Collector, CollectorControl {
  private static final String INTERVAL = "G1PeriodicGCInterval";
  private static final String MIN_FREE = "MinHeapFreeRatio";
  private static final String MAX_FREE = "MaxHeapFreeRatio";

  /** A marking cycle has a remark pause and a cleanup pause. */
  static final int PAUSES_PER_CYCLE = 2;

  static final String MARKING_BEAN = "G1 Concurrent GC";

  /** Shorter than the time between young collections under load, which restart the interval. */
  private static final long COLLECTING_INTERVAL_MILLIS = 30;

  private static final long TRIMMING_INTERVAL_MILLIS = 200;

  /** Free space that a small heap keeps, so that it is not resized at every cycle under load. */
  private static final long SPARE_BYTES = 512L << 20;

  /** Twice the young generation. With less free space, G1 runs one marking cycle after another. */
  private static final long MIN_SPARE_BYTES = 128L << 20;

  /** The range of a heap's free space after a cycle, in percent of its committed size. */
  private record FreeRatios(int min, int max) {
    static final FreeRatios JVM_DEFAULT = new FreeRatios(40, 70);
    static final FreeRatios LARGE_HEAP = new FreeRatios(15, 20);
    static final FreeRatios TRIMMING = new FreeRatios(5, 10);

    static FreeRatios forUsage(long usedBytes) {
      long spare = 100 * SPARE_BYTES / (usedBytes + SPARE_BYTES);
      long minSpare = 100 * MIN_SPARE_BYTES / (usedBytes + MIN_SPARE_BYTES);
      int min =
          Math.clamp(spare * JVM_DEFAULT.min / JVM_DEFAULT.max, LARGE_HEAP.min, JVM_DEFAULT.min);
      return new FreeRatios(
          Math.clamp(minSpare, min, JVM_DEFAULT.max),
          Math.clamp(spare, LARGE_HEAP.max, JVM_DEFAULT.max));
    }
  }

  private static final @Nullable G1Collector INSTANCE = detect();

  private final HotSpotDiagnosticMXBean flags;
  private final GarbageCollectorMXBean marking;
  private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private final long defaultIntervalMillis;
  private final boolean resizesHeap;
  private boolean collecting;
  private boolean trimming;
  private long intervalMillis;
  private FreeRatios ratios = FreeRatios.JVM_DEFAULT;

  private G1Collector(HotSpotDiagnosticMXBean flags, GarbageCollectorMXBean marking) {
    this.flags = flags;
    this.marking = marking;
    defaultIntervalMillis = Long.parseLong(flags.getVMOption(INTERVAL).getValue());
    intervalMillis = defaultIntervalMillis;
    boolean configured =
        Stream.of(INTERVAL, MIN_FREE, MAX_FREE)
            .anyMatch(flag -> flags.getVMOption(flag).getOrigin() != VMOption.Origin.DEFAULT);
    boolean fixed =
        Long.parseLong(flags.getVMOption("MinHeapSize").getValue())
            >= Runtime.getRuntime().maxMemory();
    resizesHeap = !configured && !fixed;
  }

  /** Returns null if this JVM uses another collector, or its periodic collections are full ones. */
  static @Nullable G1Collector ofProcess() {
    return INSTANCE;
  }

  private static @Nullable G1Collector detect() {
    GarbageCollectorMXBean marking =
        ManagementFactory.getGarbageCollectorMXBeans().stream()
            .filter(collector -> collector.getName().equals(MARKING_BEAN))
            .findAny()
            .orElse(null);
    if (marking == null) {
      return null;
    }
    HotSpotDiagnosticMXBean flags =
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    boolean concurrent =
        Boolean.parseBoolean(flags.getVMOption("G1PeriodicGCInvokesConcurrent").getValue());
    return concurrent ? new G1Collector(flags, marking) : null;
  }

  /** False if the operator has set one of the flags, or if the heap has a fixed size. */
  boolean resizesHeap() {
    return resizesHeap;
  }

  @Override
  public long committedBytes() {
    return Runtime.getRuntime().totalMemory();
  }

  @Override
  public long allocatedBytes() {
    return threads.getTotalThreadAllocatedBytes();
  }

  @Override
  public long cycles() {
    return marking.getCollectionCount() / PAUSES_PER_CYCLE;
  }

  @Override
  public synchronized void setTrimming(boolean enabled) {
    trimming = enabled;
    setFlags();
  }

  @Override
  public synchronized void update(boolean collect, boolean writesBlocked) {
    collecting = collect;
    setFlags();
  }

  private void setFlags() {
    if (resizesHeap) {
      long usedBytes = Math.max(0, committedBytes() - Runtime.getRuntime().freeMemory());
      setRatios(trimming ? FreeRatios.TRIMMING : FreeRatios.forUsage(usedBytes));
    }
    long otherwise = trimming ? TRIMMING_INTERVAL_MILLIS : defaultIntervalMillis;
    long wanted = collecting ? COLLECTING_INTERVAL_MILLIS : otherwise;
    if (wanted != intervalMillis) {
      intervalMillis = wanted;
      flags.setVMOption(INTERVAL, Long.toString(wanted));
    }
  }

  private void setRatios(FreeRatios wanted) {
    if (!wanted.equals(ratios)) {
      ratios = wanted;
      flags.setVMOption(MIN_FREE, "0"); // The JVM rejects a minimum above the maximum.
      flags.setVMOption(MAX_FREE, Integer.toString(wanted.max()));
      flags.setVMOption(MIN_FREE, Integer.toString(wanted.min()));
    }
  }
}
