package io.flotilla.node.guards;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.ThreadMXBean;
import com.sun.management.VMOption;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Controls G1's periodic collections through the JVM flags that can change at run time. */
final class G1Collector implements HeapTrimmer.Collector {
  private static final String INTERVAL = "G1PeriodicGCInterval";
  private static final String MIN_FREE = "MinHeapFreeRatio";
  private static final String MAX_FREE = "MaxHeapFreeRatio";

  /** A marking cycle has a remark pause and a cleanup pause. */
  private static final int PAUSES_PER_CYCLE = 2;

  private final HotSpotDiagnosticMXBean flags;
  private final GarbageCollectorMXBean marking;
  private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private final String defaultMinFree;
  private final String defaultMaxFree;

  private G1Collector(HotSpotDiagnosticMXBean flags, GarbageCollectorMXBean marking) {
    this.flags = flags;
    this.marking = marking;
    defaultMinFree = flags.getVMOption(MIN_FREE).getValue();
    defaultMaxFree = flags.getVMOption(MAX_FREE).getValue();
  }

  /**
   * Returns null if this JVM uses another collector, if the operator has set one of the flags, or
   * if the heap has a fixed size.
   */
  static @Nullable G1Collector ofProcess() {
    GarbageCollectorMXBean marking =
        ManagementFactory.getGarbageCollectorMXBeans().stream()
            .filter(collector -> collector.getName().equals("G1 Concurrent GC"))
            .findAny()
            .orElse(null);
    if (marking == null) {
      return null;
    }
    HotSpotDiagnosticMXBean flags =
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    boolean configured =
        Stream.of(INTERVAL, MIN_FREE, MAX_FREE, "G1PeriodicGCInvokesConcurrent")
            .anyMatch(flag -> flags.getVMOption(flag).getOrigin() != VMOption.Origin.DEFAULT);
    boolean fixed =
        Long.parseLong(flags.getVMOption("MinHeapSize").getValue())
            >= Runtime.getRuntime().maxMemory();
    return configured || fixed ? null : new G1Collector(flags, marking);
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
  public void setTrimming(boolean enabled) {
    // The JVM rejects a minimum above the maximum, so the order matters.
    if (enabled) {
      flags.setVMOption(MIN_FREE, "5");
      flags.setVMOption(MAX_FREE, "10");
      flags.setVMOption(INTERVAL, "200");
    } else {
      flags.setVMOption(INTERVAL, "0");
      flags.setVMOption(MAX_FREE, defaultMaxFree);
      flags.setVMOption(MIN_FREE, defaultMinFree);
    }
  }
}
