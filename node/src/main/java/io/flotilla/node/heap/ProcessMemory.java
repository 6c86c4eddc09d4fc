package io.flotilla.node.heap;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.Optional;

/**
 * Divides the memory of a node's container, or else its host, among the heap, the JVM and direct
 * buffers.
 *
 * <p>Unsent replies are the only direct memory that clients can make grow, so their limit is the
 * cap. A lower cap in the JVM or in Netty would fail whichever allocation comes next, including
 * those of the links that carry heartbeats.
 *
 * @param maxDirectBytes the JVM's own cap on direct memory
 * @param fixedDirectBytes the buffers of logs, links and event loops
 */
public record ProcessMemory(
    long limitBytes, long heapBytes, long maxDirectBytes, long fixedDirectBytes) {
  /** Code, classes and threads. With the collector's part, 200 MiB were measured at 614 MiB. */
  private static final long JVM_BYTES = 160 << 20;

  /** The collector's tables take this fraction of the heap. */
  private static final int COLLECTOR_FRACTION = 16;

  /** The journal and the links. */
  private static final long BASE_DIRECT_BYTES = 16 << 20;

  /** A group's log buffer holds its largest entry. */
  private static final long GROUP_BYTES = 2 << 20;

  /** An event loop allocates from its own chunk. */
  private static final long LOOP_BYTES = 4 << 20;

  /** However little memory there is, replies may have this fraction of the heap's size. */
  private static final int MIN_REPLY_FRACTION = 8;

  /** Reads this process's limits. The JVM reports the cgroup's limit as the total memory. */
  public static ProcessMemory ofProcess(HeapPlan heap, int groups, int loops) {
    long maxDirectBytes =
        Long.parseLong(
            ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                .getVMOption("MaxDirectMemorySize")
                .getValue());
    return new ProcessMemory(
        ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize(),
        heap.heapBytes(),
        maxDirectBytes == 0 ? heap.heapBytes() : maxDirectBytes,
        BASE_DIRECT_BYTES + groups * GROUP_BYTES + loops * LOOP_BYTES);
  }

  /** The direct memory for unsent replies. A quarter is left for the allocator's rounding. */
  public long replyBytes() {
    long leftBytes = Math.max(minDirectBytes(), limitBytes - heapBytes - jvmBytes());
    long directBytes = Math.min(leftBytes, maxDirectBytes / 4 * 3);
    return Math.max(directBytes - fixedDirectBytes, directBytes / 4) / 4 * 3;
  }

  private long jvmBytes() {
    return JVM_BYTES + heapBytes / COLLECTOR_FRACTION;
  }

  private long minDirectBytes() {
    return fixedDirectBytes + heapBytes / MIN_REPLY_FRACTION / 3 * 4;
  }

  /** The memory of the process when its heap is full. */
  public long neededBytes() {
    return heapBytes + jvmBytes() + minDirectBytes();
  }

  /**
   * Explains why the total may exceed the limit. That does not prevent a start, because the heap
   * grows only with the data.
   */
  public Optional<String> warning() {
    long totalBytes = neededBytes();
    if (totalBytes <= limitBytes) {
      return Optional.empty();
    }
    return Optional.of(
        ("the node may be killed when its heap fills, because it then needs more memory than its"
                + " container or host has: neededMiB=%d limitMiB=%d heapMiB=%d directMiB=%d"
                + " jvmMiB=%d. Lower -Xmx or -XX:MaxRAMPercentage in FLOTILLA_NODE_OPTS (the"
                + " chart's jvm.heapPercent), or raise the memory limit")
            .formatted(
                totalBytes >> 20,
                limitBytes >> 20,
                heapBytes >> 20,
                minDirectBytes() >> 20,
                jvmBytes() >> 20));
  }
}
