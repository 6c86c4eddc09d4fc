package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.placement.PlacementRpc;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.nodes.SurveyRequest;
import io.flotilla.proto.nodes.SurveyResponse;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** Sends topology change requests to other nodes' admin ports. */
public final class PlacementRpcClient implements PlacementRpc {
  /** Longer than the few seconds for which a node samples command counts. */
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private final GrpcNodeClient nodeClient;
  private final NodeRpcClient nodeRpc;
  private final LeaderRpcClient leaders;

  public PlacementRpcClient(
      GrpcNodeClient nodeClient, NodeRpcClient nodeRpc, LeaderRpcClient leaders) {
    this.nodeClient = nodeClient;
    this.nodeRpc = nodeRpc;
    this.leaders = leaders;
  }

  private NodeLinkGrpc.NodeLinkBlockingStub stub(Node node) {
    return nodeClient.probe(NodeRpcClient.admin(node), TIMEOUT);
  }

  @Override
  public List<SurveyResponse> survey(List<Node> nodes, Measure by) {
    SurveyRequest request = SurveyRequest.newBuilder().setLoad(by == Measure.MEASURE_LOAD).build();
    try {
      return nodeRpc.callAll(nodes, node -> stub(node).survey(request)).entrySet().stream()
          .filter(response -> response.getValue().getNodeId().equals(response.getKey()))
          .map(Map.Entry::getValue)
          .toList();
    } catch (InterruptedException stopping) {
      Thread.currentThread().interrupt();
      return List.of();
    }
  }

  @Override
  public void adopt(String node) {
    AdoptResponse unused =
        invoke(
            node,
            link ->
                link.adopt(adoption(leaders.metadata(), leaders.cluster().metadataGroup(), node)));
  }

  public static AdoptRequest adoption(MetadataState state, GroupId metadataGroup, String node) {
    return AdoptRequest.newBuilder()
        .setClusterId(state.getClusterId())
        .setMetadataGroupId(metadataGroup.toString())
        .setNodeId(node)
        .addAllKnownNodes(state.getNodesList())
        .setFeatureLevel(state.getFeatureLevel())
        .setSmallEntries(state.getSmallEntries())
        .build();
  }

  @Override
  public boolean hasReplica(String node, GroupId group) {
    return replica(node, group).isPresent();
  }

  @Override
  public boolean votes(String node, GroupId group, long index) {
    return replica(node, group)
        .filter(each -> each.getVoter() && each.getAppliedIndex() >= index)
        .isPresent();
  }

  @Override
  public boolean isNeededByTransactions(int shardNumber) {
    try {
      return !TransactionRpcClient.isRemovable(
          new TransactionRpcClient(nodeClient, nodeRpc).collect(leaders.metadata(), true),
          shardNumber);
    } catch (InterruptedException stopping) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  private Optional<ReplicaStatus> replica(String node, GroupId group) {
    return invoke(node, PlacementRpcClient::status).getReplicasList().stream()
        .filter(each -> each.getGroupId().equals(group.toString()))
        .map(LocalStatusResponse.LocalReplica::getStatus)
        .filter(each -> each.getNodeId().equals(node))
        .findAny();
  }

  private static LocalStatusResponse status(NodeLinkGrpc.NodeLinkBlockingStub link) {
    try {
      return link.localStatus(LocalStatusRequest.getDefaultInstance());
    } catch (StatusRuntimeException e) {
      if (RpcErrors.reason(e).equals("unformed")) {
        return LocalStatusResponse.getDefaultInstance();
      }
      throw e;
    }
  }

  private <T> T invoke(String id, Function<NodeLinkGrpc.NodeLinkBlockingStub, T> call) {
    Node node = DisplayNames.node(leaders.metadata(), id);
    try {
      return call.apply(stub(node));
    } catch (StatusRuntimeException e) {
      throw new MoveException(
          "no-answer", "node " + node.getName() + ": " + RpcErrors.describe(e.getStatus()));
    }
  }
}
