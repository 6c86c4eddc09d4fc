package io.flotilla.node.shard.hooks;

import io.flotilla.node.consensus.GroupId;
import java.util.Map;

/**
 * The state of a node's heap, sent to the other nodes so that leaders can stay within it.
 *
 * @param heapBytes the maximum heap size
 * @param thresholdBytes the live size allowed by {@code memory.refuse-writes-percent}
 * @param ceilingBytes the live size at which entries may add no data at all
 * @param uncountedBytes estimated live memory other than the counted data
 * @param rejectsWrites whether too much of the heap remains in use after garbage collections
 * @param shardBytes the {@linkplain ShardSize#heapBytes heap} of each of its replicas
 */
public record MemoryReport(
    long heapBytes,
    long thresholdBytes,
    long ceilingBytes,
    long uncountedBytes,
    boolean rejectsWrites,
    Map<GroupId, Long> shardBytes) {

  /** The counted size of all its replicas. */
  public long countedBytes() {
    long sum = 0;
    for (long bytes : shardBytes.values()) {
      sum += bytes;
    }
    return sum;
  }

  /** This report without the parts that change while a node runs. */
  public MemoryReport capacityOnly() {
    return new MemoryReport(heapBytes, thresholdBytes, ceilingBytes, 0, false, Map.of());
  }
}
