package io.flotilla.node.admin;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.metadata.NodeRecords;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.PlacementRpc;
import io.flotilla.node.placement.TopologyPlanner;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.node.rpc.SettingsHandler;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.TopologySteps;
import io.grpc.StatusRuntimeException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Validates, plans and starts an operator's request to change nodes or shards. */
final class TopologyChangeHandler {
  private static final Logger log = LoggerFactory.getLogger(TopologyChangeHandler.class);
  private static final Duration GREETING_TIMEOUT = Duration.ofSeconds(5);

  private final SettingsHandler node;
  private final GrpcNodeClient nodeClient;
  private final PlacementRpc placement;
  private final SlotOperations operations;

  TopologyChangeHandler(
      SettingsHandler node,
      GrpcNodeClient nodeClient,
      PlacementRpc placement,
      SlotOperations operations) {
    this.node = node;
    this.nodeClient = nodeClient;
    this.placement = placement;
    this.operations = operations;
  }

  /** Returns the started operation. It has no number for a dry run or if there is nothing to do. */
  Operation run(ReshapeRequest request) {
    MetadataState before = operations.newest();
    checkPreconditions(before);
    List<Node> namedNodes =
        request.getAddNodes().getAdminsList().stream()
            .map(admin -> greet(admin, before))
            .distinct()
            .toList();
    // The metadata may have changed during the wait for a starting node.
    MetadataState state = namedNodes.isEmpty() ? before : operations.newest();
    checkPreconditions(state);
    TopologyPlanner planner =
        new TopologyPlanner(
            state,
            placement.survey(
                Stream.concat(state.getNodesList().stream(), namedNodes.stream()).toList(),
                request.getBy()),
            request.getBy(),
            new SecureRandom());
    List<Node> newNodes = namedNodes.stream().filter(each -> !planner.isMember(each)).toList();
    if (newNodes.isEmpty() && !namedNodes.isEmpty()) {
      return alreadyMembers(namedNodes, request.getDryRun());
    }
    Reshaping plan =
        switch (request.getChangeCase()) {
          case ADD_NODES ->
              planner.addNodes(newNodes, request.getAddNodes().getEmpty(), configuredReplicas());
          case REMOVE_NODE ->
              planner.removeNode(DisplayNames.node(state, request.getRemoveNode()), false);
          case ADD_SHARD ->
              planner.addShard(
                  request.getAddShard().getEmpty()
                      ? List.of()
                      : oneOrAll(state, request.getAddShard().getHalfOf()));
          case REMOVE_SHARD ->
              planner.removeShard(
                  DisplayNames.shard(state, request.getRemoveShard().getShard()),
                  oneOrAll(state, request.getRemoveShard().getInto()));
          case REBALANCE -> planner.rebalance(request.getRebalance().getReplicas(), Long.MAX_VALUE);
          case CHANGE_NOT_SET ->
              throw new MoveException("invalid", "no topology change was specified");
        };
    return request.getDryRun()
        ? Operation.newBuilder().setReshaping(plan).build()
        : operations.begin(plan);
  }

  private int configuredReplicas() {
    return node.nodeSettings().stream()
        .filter(each -> each.getName().equals(ConfigKeys.CLUSTER_REPLICAS.name()))
        .mapToInt(each -> Integer.parseInt(each.getValue()))
        .findAny()
        .orElse(0);
  }

  private static Operation alreadyMembers(List<Node> members, boolean dryRun) {
    String names = String.join(", ", members.stream().map(Node::getName).toList());
    return Operation.newBuilder()
        .setState(dryRun ? Operation.State.STATE_UNSPECIFIED : Operation.State.STATE_DONE)
        .setReshaping(Reshaping.newBuilder().setWhat("add " + names))
        .setNote(
            names
                + (members.size() == 1 ? " is already a member" : " are already members")
                + "; nothing was changed. To balance the nodes, run 'flotilla rebalance'")
        .build();
  }

  private void checkPreconditions(MetadataState state) {
    if (state.getFeatureLevel() < FeatureLevel.TOPOLOGY_CHANGES) {
      throw new MoveException(
          "old-level",
          "adding or removing nodes and shards requires a finalized upgrade: see"
              + " 'flotilla upgrade finalize'");
    }
    if (node.nodeSettings().stream()
        .anyMatch(each ->
            each.getName().equals(ConfigKeys.RAFT_TRANSPORT.name())
                && each.getValue().equals("grpc"))) {
      throw new MoveException(
          "transport",
          "moving replicas requires "
              + ConfigKeys.RAFT_TRANSPORT
              + " to be links: set it on all nodes");
    }
    String obstacle = TopologySteps.blocker(state.getOperationsList(), state.getNodesList());
    if (obstacle != null) {
      throw new MoveException("conflict", obstacle);
    }
  }

  private static List<Shard> oneOrAll(MetadataState state, String shard) {
    return shard.isEmpty() ? state.getShardsList() : List.of(DisplayNames.shard(state, shard));
  }

  private Node greet(Endpoint admin, MetadataState state) {
    ClusterView.Endpoint endpoint = new ClusterView.Endpoint(admin.getHost(), admin.getPort());
    Greeting greeting;
    try {
      greeting =
          nodeClient
              .requestWhenStarted(
                  endpoint,
                  GREETING_TIMEOUT,
                  () -> log.info("waiting for a node to add: address={}", endpoint))
              .greet(GreetRequest.getDefaultInstance());
    } catch (StatusRuntimeException e) {
      throw new AdminException(
          RpcErrors.ofCall(e) instanceof MetadataRpc.RejectedException
              ? AdminException.Kind.FAILED_PRECONDITION
              : AdminException.Kind.UNAVAILABLE,
          "node-failed",
          "node "
              + endpoint
              + ": "
              + RpcErrors.describe(e.getStatus())
              + ". Start it with an empty directory and this cluster's admin token, and specify"
              + " its admin port");
    }
    if (!greeting.getClusterId().isEmpty()
        && !greeting.getClusterId().equals(state.getClusterId())) {
      throw new MoveException(
          "foreign-node",
          "the node at "
              + endpoint
              + " belongs to cluster "
              + greeting.getClusterId()
              + ": start it with an empty directory and without cluster.members");
    }
    return NodeRecords.atLevel(greeting.getNode(), state.getFeatureLevel());
  }
}
