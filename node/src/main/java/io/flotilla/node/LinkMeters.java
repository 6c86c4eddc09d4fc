package io.flotilla.node;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerCounters;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;

/** The metrics of a node's links to the others, which are called by their names. */
final class LinkMeters {
  private LinkMeters() {}

  static void register(NodeMetrics metrics, RunningNode node) {
    metrics.gauges(
        "flotilla_link_up",
        "1 while frames pass between this node and the peer.",
        "peer",
        () -> byPeer(node, link -> link.state() == LinkStatus.State.UP ? 1 : 0));
    metrics.gauges(
        "flotilla_link_round_trip_seconds",
        "How long the last ping to the peer took; 0 before the first.",
        "peer",
        () -> byPeer(node, link -> Math.max(0, link.roundTripNanos()) / 1e9));
    metrics.counter(
        "flotilla.links.lost",
        "Connections to peers that were lost.",
        () -> node.peers().count(PeerCounters::disconnects));
    metrics.counter(
        "flotilla.links.refused",
        "Greetings between nodes that were refused, here or there.",
        () -> node.peers().count(PeerCounters::refusals));
  }

  private static Map<String, Double> byPeer(RunningNode node, ToDoubleFunction<LinkStatus> what) {
    Map<String, Double> values = new TreeMap<>();
    for (ClusterView.Node peer : node.views().get().nodes().values()) {
      LinkStatus link = node.peers().link(peer.id());
      if (link != null) {
        values.merge(
            peer.name(), what.applyAsDouble(link), Math::max); // one may be taking another's place
      }
    }
    return values;
  }
}
