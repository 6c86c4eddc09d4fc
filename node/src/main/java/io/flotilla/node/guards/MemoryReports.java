package io.flotilla.node.guards;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The latest {@link MemoryReport} of each node, including this one.
 *
 * <p>An unresponsive node's capacity is retained, because it must apply the log when it returns.
 * The rest of its report expires; otherwise a node that failed while full would block writes
 * permanently. A node that has never reported is assumed to have this node's capacity. Thread-safe.
 */
final class MemoryReports {
  /** Reports are sent every second. */
  static final Duration EXPIRY = Duration.ofSeconds(5);

  private record Received(MemoryReport report, long nanos) {}

  private final NodeId self;
  private final Map<NodeId, Received> peers = new ConcurrentHashMap<>();
  private volatile MemoryReport own;

  MemoryReports(NodeId self, MemoryReport own) {
    this.self = self;
    this.own = own;
  }

  void updateOwn(MemoryReport report) {
    own = report;
  }

  void received(NodeId from, MemoryReport report, long nowNanos) {
    peers.put(from, new Received(report, nowNanos));
  }

  MemoryReport of(NodeId node) {
    if (node.equals(self)) {
      return own;
    }
    Received received = peers.get(node);
    return received == null ? own.capacityOnly() : received.report();
  }

  /** The size of a node's G1 regions. One with the same heap is assumed to have the same flags. */
  long regionBytesOf(NodeId node) {
    long heapBytes = of(node).heapBytes();
    return heapBytes == own.heapBytes()
        ? HeapSize.REGION_BYTES
        : HeapSize.defaultRegionBytes(heapBytes);
  }

  /** Reduces the reports of unresponsive nodes to their capacity. */
  void expire(long nowNanos) {
    peers.replaceAll((node, last) ->
        nowNanos - last.nanos() < EXPIRY.toNanos()
            ? last
            : new Received(last.report().capacityOnly(), nowNanos));
  }
}
