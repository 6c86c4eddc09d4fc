package io.flotilla.node.guards;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;

/**
 * How many bytes of keys fit in a node's heap, depending on the number of its shards.
 *
 * @param thresholdBytes the node's maximum live heap
 * @param logBytes the maximum heap usage of each replica's log
 */
public record HeapCapacity(long thresholdBytes, long logBytes) {
  /**
   * Percentage of the heap available for keys that a cache may fill, regardless of maxmemory.
   * Evicted keys are old-generation objects that are collected late; without headroom for them the
   * guard would reject writes.
   */
  private static final int CACHE_PERCENT = 65;

  /** The same for the heap that those keys take, so that a cache evicts before it is refused. */
  private static final int MAX_CACHE_HEAP_PERCENT = 85;

  /** Live heap of a node without replicas, plus in-flight requests. */
  private static final long NODE_BYTES = 32 << 20;

  /**
   * At least 1/N of the heap threshold is assumed available for keys, since logs are not all full
   * at once.
   */
  private static final int MIN_HEAP_DIVISOR = 4;

  /** The data at which a cache evicts, however high maxmemory is. */
  public long cacheBytes(int shards) {
    return bytesForKeys(logBytes * shards) / 100 * CACHE_PERCENT;
  }

  /** The same for keys of whose heap maxmemory counts only this fraction, as with padding. */
  long cacheBytes(int shards, double countedFraction) {
    long heapBytes = bytesForKeys(logBytes * shards) / 100 * MAX_CACHE_HEAP_PERCENT;
    return Math.min(cacheBytes(shards), (long) (heapBytes * countedFraction));
  }

  /**
   * The data at which the node rejects writes. The reserve for many logs is capped, because their
   * segments shrink to fit {@link HeapShare#LOG_CACHES}.
   */
  public long admissibleBytes(int shards) {
    long maxReserve = Math.max(logBytes, thresholdBytes / MIN_HEAP_DIVISOR);
    return bytesForKeys(Math.min(logBytes * shards, maxReserve));
  }

  /**
   * The heap that the node and its logs can fill. The limit on data leaves more than that on a
   * small heap, whose log segments are smaller; the rest is for requests.
   */
  long baseBytes(HeapPlan heap, int shards) {
    long logsBytes =
        heap.bytes(HeapShare.LOG_BLOCK_POOL) + 2L * shards * heap.bytes(HeapShare.LOG_SEGMENT);
    return Math.min(thresholdBytes - admissibleBytes(shards), NODE_BYTES + logsBytes);
  }

  /** The part of {@link #baseBytes} for the entries in the logs' caches. */
  long maxCachedLogBytes(HeapPlan heap, int shards) {
    return Math.max(0, baseBytes(heap, shards) - NODE_BYTES - heap.bytes(HeapShare.LOG_BLOCK_POOL));
  }

  private long bytesForKeys(long reservedBytes) {
    return Math.max(thresholdBytes - NODE_BYTES - reservedBytes, thresholdBytes / MIN_HEAP_DIVISOR);
  }
}
