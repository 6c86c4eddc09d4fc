package io.flotilla.node.archive.recovery;

/**
 * Keeps the process's memory proportional to the shard that it holds. The maximum heap is most of
 * the host's memory, and the collector would fill it with replayed segments before reclaiming them.
 */
final class GarbageLimit {
  private static final long MIN_GARBAGE_BYTES = 192 << 20;

  private long liveBytes;

  /** Collects once the heap has grown by half, so the total cost is linear in the allocations. */
  void enforce() {
    if (usedBytes() - liveBytes > Math.max(MIN_GARBAGE_BYTES, liveBytes / 2)) {
      System.gc();
      liveBytes = usedBytes();
    }
  }

  private static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
