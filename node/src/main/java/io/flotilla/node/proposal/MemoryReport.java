package io.flotilla.node.proposal;

import java.util.Map;

/**
 * The state of a node's heap, which it sends to the other nodes so that leaders can stay within it.
 *
 * @param heapBytes the maximum size of the heap
 * @param markBytes the part of it that {@code memory.refuse-writes-percent} allows to be live
 * @param ceilingBytes the live size at which entries may add no data at all
 * @param uncountedBytes the most that is live besides the counted data; may include garbage
 * @param refusesWrites whether garbage collections leave too much of the heap in use
 * @param claimsCollection whether the node is forcing a full collection, or is about to
 * @param shardBytes the counted size of each of its replicas
 */
public record MemoryReport(
    long heapBytes,
    long markBytes,
    long ceilingBytes,
    long uncountedBytes,
    boolean refusesWrites,
    boolean claimsCollection,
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
    return new MemoryReport(heapBytes, markBytes, ceilingBytes, 0, false, false, Map.of());
  }
}
