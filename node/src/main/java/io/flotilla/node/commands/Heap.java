package io.flotilla.node.commands;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;

/**
 * The JVM's heap, which is told where Redis tells of its allocator; bytes.
 *
 * @param used garbage included
 * @param committed what the JVM has taken from the system for it
 * @param max what it may grow to
 */
record Heap(long used, long committed, long max) {
  static Heap now() {
    MemoryUsage usage = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
    return new Heap(usage.getUsed(), usage.getCommitted(), Runtime.getRuntime().maxMemory());
  }

  double slackRatio() {
    return (double) committed / Math.max(1, used);
  }
}
