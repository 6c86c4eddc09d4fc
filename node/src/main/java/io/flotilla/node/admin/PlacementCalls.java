package io.flotilla.node.admin;

import io.flotilla.node.migration.MoveException;
import io.flotilla.node.placement.PlacementLinks;
import io.flotilla.node.proposal.GroupId;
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

/** What reshaping asks of other nodes, over their admin ports. */
final class PlacementCalls implements PlacementLinks {
  /** Beyond the seconds for which a node counts commands. */
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private final GrpcLinks links;
  private final NodeCalls calls;
  private final LeaderCalls leaders;

  PlacementCalls(GrpcLinks links, NodeCalls calls, LeaderCalls leaders) {
    this.links = links;
    this.calls = calls;
    this.leaders = leaders;
  }

  private NodeLinkGrpc.NodeLinkBlockingStub at(Node node) {
    links.tryAtOnce(NodeCalls.admin(node));
    return links.node(NodeCalls.admin(node), TIMEOUT);
  }

  @Override
  public List<SurveyResponse> survey(List<Node> nodes, Measure by) {
    SurveyRequest request = SurveyRequest.newBuilder().setLoad(by == Measure.MEASURE_LOAD).build();
    try {
      return calls.each(nodes, node -> at(node).survey(request)).entrySet().stream()
          .filter(answer -> answer.getValue().getNodeId().equals(answer.getKey()))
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
        ask(
            node,
            link ->
                link.adopt(adoption(leaders.metadata(), leaders.cluster().metadataGroup(), node)));
  }

  static AdoptRequest adoption(MetadataState state, GroupId metadataGroup, String node) {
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

  private Optional<ReplicaStatus> replica(String node, GroupId group) {
    return ask(node, PlacementCalls::status).getReplicasList().stream()
        .filter(each -> each.getGroupId().equals(group.toString()))
        .map(LocalStatusResponse.LocalReplica::getStatus)
        .filter(each -> each.getNodeId().equals(node))
        .findAny();
  }

  private static LocalStatusResponse status(NodeLinkGrpc.NodeLinkBlockingStub link) {
    try {
      return link.localStatus(LocalStatusRequest.getDefaultInstance());
    } catch (StatusRuntimeException e) {
      if (Errors.reason(e).equals("unformed")) {
        return LocalStatusResponse.getDefaultInstance();
      }
      throw e;
    }
  }

  private <T> T ask(String id, Function<NodeLinkGrpc.NodeLinkBlockingStub, T> call) {
    Node node = Names.node(leaders.metadata(), id);
    try {
      return call.apply(at(node));
    } catch (StatusRuntimeException e) {
      throw new MoveException(
          "no-answer", "node " + node.getName() + ": " + Errors.describe(e.getStatus()));
    }
  }
}
