package io.flotilla.node.heap;

import com.sun.management.HotSpotDiagnosticMXBean;
import io.flotilla.statemachine.bytes.LongArrays;
import io.flotilla.statemachine.bytes.RegionPadding;
import java.lang.management.ManagementFactory;

/** The heap that arrays occupy, which under G1 can be twice their length. */
public final class HeapSize {
  /** No shorter array has {@linkplain #paddingOf padding}, whatever the size of a region. */
  public static final int MIN_PADDED_BYTES = LongArrays.MIN_BYTES;

  private static final int HEADER_BYTES = 16;

  /** G1 chooses the smallest regions of which the heap has at most this many. */
  private static final int DEFAULT_REGION_COUNT = 2048;

  private static final long MAX_DEFAULT_REGION_BYTES = 32 << 20;

  /** The size of this JVM's regions; 0 if it uses another collector. */
  public static final long REGION_BYTES =
      Long.parseLong(
          ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
              .getVMOption("G1HeapRegionSize")
              .getValue());

  private HeapSize() {}

  /** The heap that a byte array of this length occupies in this JVM. */
  public static long ofArray(long length) {
    return ofArray(length, REGION_BYTES);
  }

  /** The part of {@link #ofArray} that is neither content nor header. */
  public static long paddingOf(long length) {
    return ofArray(length) - length - HEADER_BYTES;
  }

  static long ofArray(long length, long regionBytes) {
    return length + HEADER_BYTES + RegionPadding.ofArray(length, regionBytes);
  }

  /** The size of the regions that G1 chooses for a heap of this size. */
  public static long defaultRegionBytes(long heapBytes) {
    long bytes =
        Math.clamp(
            heapBytes / DEFAULT_REGION_COUNT,
            RegionPadding.MIN_REGION_BYTES,
            MAX_DEFAULT_REGION_BYTES);
    return 2 * Long.highestOneBit(bytes - 1);
  }
}
