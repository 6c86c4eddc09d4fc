package io.flotilla.node.server;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.peer.FramePurpose;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerCounters;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;

/** Metrics of the links to other nodes, labeled with the peer's name. */
final class LinkMeters {
  private LinkMeters() {}

  static void register(NodeMetrics metrics, ClusterViews views, PeerLinks peers) {
    metrics.gauges(
        "flotilla_link_up",
        "1 if the links to the peer's Raft and peer ports are up.",
        "peer",
        () -> byPeer(views, peers, link -> peers.isConnected(link.node()) ? 1 : 0));
    metrics.gauges(
        "flotilla_link_round_trip_seconds",
        "Round-trip time of the last ping to the peer; 0 before the first ping.",
        "peer",
        () -> byPeer(views, peers, link -> Math.max(0, link.roundTripNanos()) / 1e9));
    metrics.gauge(
        "flotilla.copies.refused",
        "Nodes of a copy of this cluster that were refused in the last minute.",
        () -> peers.copyGuard().refusedCopies().size());
    for (FramePurpose purpose : FramePurpose.values()) {
      metrics.counter(
          "flotilla.link.frames.sent",
          "Frames sent to other nodes.",
          () -> peers.countAll(counters -> counters.framesSent(purpose)),
          "purpose",
          purpose.label());
    }
    metrics.counter(
        "flotilla.link.writes",
        "Socket writes to other nodes, each with one or more frames.",
        () -> peers.countAll(PeerCounters::flushes));
    metrics.counter(
        "flotilla.links.lost",
        "Peer connections lost.",
        () -> peers.count(PeerCounters::disconnects));
    metrics.counter(
        "flotilla.links.refused",
        "Peer handshakes rejected by either side.",
        () -> peers.count(PeerCounters::rejections));
  }

  private static Map<String, Double> byPeer(
      ClusterViews views, PeerLinks peers, ToDoubleFunction<LinkStatus> getter) {
    Map<String, Double> values = new TreeMap<>();
    for (ClusterView.Node peer : views.get().nodes().values()) {
      LinkStatus link = peers.link(peer.id());
      if (link != null) {
        values.merge(
            peer.name(),
            getter.applyAsDouble(link),
            Math::max); // two nodes share a name during a replacement
      }
    }
    return values;
  }
}
