package io.flotilla.node.admin;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.MembershipHandler;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Map;

/** Drains this node by transferring its leaderships, or undrains it. */
final class NodeDrain {

  private final MembershipHandler node;
  private final NodeRpcClient nodeRpc;

  NodeDrain(MembershipHandler node, NodeRpcClient nodeRpc) {
    this.node = node;
    this.nodeRpc = nodeRpc;
  }

  DrainResponse drain(ClusterContext cluster, DrainRequest request) throws InterruptedException {

    if (!request.getUndrain()) {
      rejectIfNoOtherLeader(cluster.state().get());
    }
    int transferred = node.drain(request.getUndrain());
    DrainResponse.Builder b = DrainResponse.newBuilder().setTransferred(transferred);
    for (Shard shard : cluster.state().get().getShardsList()) {
      LeaderHint leader = cluster.hints().leader(ClusterViewBuilder.group(shard));
      if (!request.getUndrain()
          && leader != null
          && leader.node().equals(new NodeId(nodeRpc.self()))) {
        b.addStillLed(shard.getNumber());
      }
    }
    return b.build();
  }

  /**
   * A drained node leads nothing. If no other replica of a shard can lead, its leadership would
   * keep moving, and clients with it.
   */
  private void rejectIfNoOtherLeader(MetadataState state) throws InterruptedException {
    List<Node> others =
        state.getNodesList().stream().filter(n -> !n.getId().equals(nodeRpc.self())).toList();
    Map<String, Identity> identities = nodeRpc.identities(others);
    for (Shard shard : state.getShardsList()) {
      List<String> replicas =
          shard.getReplicasList().stream().filter(id -> !id.equals(nodeRpc.self())).toList();
      boolean hasLocalReplica = replicas.size() < shard.getReplicasCount();
      boolean otherCanLead =
          replicas.stream()
              .map(identities::get)
              .anyMatch(i -> i != null && i.getPhase() == NodePhase.NODE_PHASE_SERVING);
      if (hasLocalReplica && !replicas.isEmpty() && !otherCanLead) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION,
            "last-node",
            "no other node could lead shard "
                + shard.getNumber()
                + ": "
                + String.join(
                    ", ",
                    replicas.stream()
                        .map(id ->
                            DisplayNames.nodeName(state, id)
                                + (identities.containsKey(id) ? " is drained" : " is unreachable"))
                        .toList())
                + ". Undrain or start one of them first");
      }
    }
  }
}
