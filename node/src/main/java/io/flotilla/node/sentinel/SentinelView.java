package io.flotilla.node.sentinel;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What one node tells Sentinel clients at one moment. Immutable.
 *
 * @param silences for how many milliseconds this node has heard nothing from each other node
 * @param master the node to name, which has a plain port; null if there is none yet
 * @param unavailable the nodes that are silent or stopping, or have closed their plain ports
 */
public record SentinelView(
    ClusterView cluster,
    NodeId self,
    Map<NodeId, Long> silences,
    @Nullable Node master,
    Set<NodeId> unavailable) {
  /** A node that is silent for this long counts as down. It has then missed a ping. */
  static final long DOWN_AFTER_MILLIS = 1_000;

  /**
   * The metadata group replaces a silent master in less than this time, including an election of
   * its own. After that, this node must have lost contact with that group.
   */
  static final long OVERDUE_AFTER_MILLIS = 3_000;

  /** Whether the feature level allows plain clients. */
  boolean isEnabled() {
    return cluster.featureLevel() >= FeatureLevel.PLAIN_CLIENTS;
  }

  /** Whether clients would get a master's address or the reason why there is none. */
  public boolean hasAnswer() {
    return master != null || (cluster.version() > 0 && !isEnabled());
  }

  /** Whether this node has been in contact with no shard's quorum for too long to be believed. */
  public boolean isCutOff() {
    return !hearsShardQuorum(OVERDUE_AFTER_MILLIS);
  }

  /**
   * Whether this node is in contact with a quorum now, so that a silent node is the one at fault.
   */
  boolean isConnected() {
    return hearsShardQuorum(DOWN_AFTER_MILLIS);
  }

  /** Whether this node hears enough voters of the metadata group for the master to be replaced. */
  boolean hearsMetadataQuorum() {
    return hearsMajority(
        cluster.nodes().values().stream().filter(Node::metadataVoter).map(Node::id).toList(),
        DOWN_AFTER_MILLIS);
  }

  private boolean hearsShardQuorum(long withinMillis) {
    return cluster.shardsWithSlots().stream()
        .anyMatch(shard -> hearsMajority(shard.replicas(), withinMillis));
  }

  private boolean hearsMajority(List<NodeId> nodes, long withinMillis) {
    return 2 * nodes.stream().filter(node -> silentMillis(node) < withinMillis).count()
        > nodes.size();
  }

  long silentMillis(NodeId node) {
    return silences.getOrDefault(node, 0L);
  }

  boolean isDown(Node node) {
    return silentMillis(node.id()) >= DOWN_AFTER_MILLIS;
  }

  /** The other nodes that have a Sentinel port. */
  List<Node> otherSentinels() {
    return cluster.nodes().values().stream()
        .filter(node -> node.sentinel() != null && !node.id().equals(self))
        .toList();
  }

  /** The nodes other than the master that have a plain port. */
  List<Node> replicas() {
    return cluster.nodes().values().stream()
        .filter(node -> node.plain() != null && (master == null || !node.id().equals(master.id())))
        .toList();
  }

  String redisVersion() {
    return ClusterSettings.redisVersion(cluster.settings().values(), cluster.featureLevel())
        .toString();
  }

  SentinelView with(@Nullable Node node, Set<NodeId> unavailableNodes) {
    return new SentinelView(cluster, self, silences, node, unavailableNodes);
  }
}
