package io.flotilla.node.heap;

import com.sun.management.HotSpotDiagnosticMXBean;
import io.flotilla.statemachine.bytes.LongArrays;
import java.lang.management.ManagementFactory;

/** The heap that arrays occupy, which under G1 can be twice their length. */
public final class HeapSize {
  /** No shorter array has {@linkplain #paddingOf padding}, whatever the size of a region. */
  public static final int MIN_PADDED_BYTES = LongArrays.MIN_BYTES;

  private static final int HEADER_BYTES = 16;

  /** Arrays below this fraction of a region waste too little of it to count. */
  private static final int NEGLIGIBLE_FRACTION = 16;

  /** 0 if the JVM uses another collector. */
  private static final long REGION_BYTES =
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

  /** No object crosses a region's end, and one above half a region shares none of its regions. */
  static long ofArray(long length, long regionBytes) {
    long bytes = length + HEADER_BYTES;
    if (regionBytes == 0 || bytes <= regionBytes / NEGLIGIBLE_FRACTION) {
      return bytes;
    }
    return bytes > regionBytes
        ? Math.ceilDiv(bytes, regionBytes) * regionBytes
        : regionBytes / (regionBytes / bytes);
  }
}
