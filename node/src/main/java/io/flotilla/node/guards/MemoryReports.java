package io.flotilla.node.guards;

import io.flotilla.node.proposal.MemoryReport;
import io.flotilla.statemachine.metadata.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The latest {@link MemoryReport} of each node, this one included.
 *
 * <p>A silent node keeps its capacity, because it must apply the log when it returns. The rest of
 * its report expires, or a node that failed while full would block writes for good. A node that has
 * never reported is assumed to have this node's capacity. Any thread.
 */
final class MemoryReports {
  /** Reports come every second. */
  static final Duration EXPIRY = Duration.ofSeconds(5);

  /** A node is silent during its full collection, which takes this long on a very large heap. */
  static final Duration CLAIM_EXPIRY = Duration.ofSeconds(30);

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

  /** The other nodes that claim the turn for a full collection. */
  List<NodeId> claimants() {
    return peers.entrySet().stream()
        .filter(peer -> peer.getValue().report().claimsCollection())
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Reduces the reports of silent nodes to their capacity. */
  void expire(long nowNanos) {
    peers.replaceAll((node, last) -> {
      Duration expiry = last.report().claimsCollection() ? CLAIM_EXPIRY : EXPIRY;
      return nowNanos - last.nanos() < expiry.toNanos()
          ? last
          : new Received(last.report().capacityOnly(), nowNanos);
    });
  }
}
