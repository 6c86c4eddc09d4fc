package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.List;
import java.util.Map;

/** Has this node give its leaderships away, or take them again. */
final class NodeDrain {

  private final LocalNode node;
  private final NodeCalls calls;

  NodeDrain(LocalNode node, NodeCalls calls) {
    this.node = node;
    this.calls = calls;
  }

  DrainResponse drain(ClusterContext cluster, DrainRequest request) throws InterruptedException {

    if (!request.getUndrain()) {
      refuseWhereNobodyIsLeft(cluster.state().get());
    }
    int given = node.drain(request.getUndrain());
    DrainResponse.Builder b = DrainResponse.newBuilder().setTransferred(given);
    for (Shard shard : cluster.state().get().getShardsList()) {
      LeaderHint leader = cluster.hints().leader(Views.group(shard));
      if (!request.getUndrain()
          && leader != null
          && leader.node().equals(new NodeId(calls.self()))) {
        b.addStillLed(shard.getNumber());
      }
    }
    return b.build();
  }

  /**
   * A drained node leads nothing. If nobody else can lead a shard that others have a replica of,
   * its leadership would go round, and clients with it.
   */
  private void refuseWhereNobodyIsLeft(MetadataState state) throws InterruptedException {
    List<Node> others =
        state.getNodesList().stream().filter(n -> !n.getId().equals(calls.self())).toList();
    Map<String, Identity> answers = calls.identities(others);
    for (Shard shard : state.getShardsList()) {
      List<String> replicas =
          shard.getReplicasList().stream().filter(id -> !id.equals(calls.self())).toList();
      boolean mine = replicas.size() < shard.getReplicasCount();
      boolean somebodyCan =
          replicas.stream()
              .map(answers::get)
              .anyMatch(i -> i != null && i.getPhase() == NodePhase.NODE_PHASE_SERVING);
      if (mine && !replicas.isEmpty() && !somebodyCan) {
        throw new AdminException(
            Kind.FORBIDDEN_NOW,
            "last-node",
            "nobody else could lead shard "
                + shard.getNumber()
                + ": "
                + String.join(
                    ", ",
                    replicas.stream()
                        .map(id ->
                            Names.nodeName(state, id)
                                + (answers.containsKey(id) ? " is drained" : " does not answer"))
                        .toList())
                + ". Undrain or start one of them first");
      }
    }
  }
}
