package io.flotilla.node.commands;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;

/**
 * JVM heap sizes in bytes, reported in place of Redis's allocator statistics.
 *
 * @param used includes garbage
 * @param committed the memory that the JVM has obtained from the OS for the heap
 * @param max the maximum heap size
 */
record HeapStats(long used, long committed, long max) {
  static HeapStats now() {
    MemoryUsage usage = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
    return new HeapStats(usage.getUsed(), usage.getCommitted(), Runtime.getRuntime().maxMemory());
  }

  double fragmentationRatio() {
    return (double) committed / Math.max(1, used);
  }
}
