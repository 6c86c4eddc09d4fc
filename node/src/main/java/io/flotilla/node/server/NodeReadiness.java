package io.flotilla.node.server;

import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;

/** Decides whether the node is ready to serve clients. */
final class NodeReadiness {
  private final NodeRuntimeState state;
  private final ReplicaReadiness replicas;
  private final ClusterViews views;
  private final DataDirectory directory;
  private final ClusterJoin clusterJoin;

  NodeReadiness(
      NodeRuntimeState state,
      ReplicaReadiness replicas,
      ClusterViews views,
      DataDirectory directory,
      ClusterJoin clusterJoin) {
    this.state = state;
    this.replicas = replicas;
    this.views = views;
    this.directory = directory;
    this.clusterJoin = clusterJoin;
  }

  /**
   * Returns the reason why the node is not ready, or an empty string if it is ready.
   *
   * <p>A drained node still replies, with redirects, but reports itself as not ready so that
   * clients are routed elsewhere before they connect.
   */
  String notReadyReason() {
    ClusterMember m = state.member();
    return switch (state.phase()) {
      case NODE_PHASE_SERVING ->
          m == null ? "" : replicas.update(m.replicaStatuses(views.get()), System.nanoTime());
      case NODE_PHASE_DRAINED -> "is drained: it has transferred its leaderships";
      case NODE_PHASE_STOPPING -> "stops";
      default -> directory.membership() == null ? clusterJoin.state() : "is loading its data";
    };
  }

  /** Records when a replica stopped being ready. Called periodically. */
  void update(ClusterMember member) {
    String unused = replicas.update(member.replicaStatuses(views.get()), System.nanoTime());
  }
}
