package io.flotilla.node.admin;

import io.flotilla.node.config.Keys;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.NodeLinks;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.PlacementLinks;
import io.flotilla.node.placement.Planner;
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
import io.flotilla.statemachine.metadata.Steps;
import io.grpc.StatusRuntimeException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** An operator's wish for other nodes or shards: checked, planned, and begun. */
final class ReshapeCall {
  private static final Duration GREETING_TIMEOUT = Duration.ofSeconds(5);

  private final LocalNode node;
  private final GrpcLinks links;
  private final PlacementLinks placement;
  private final SlotOperations operations;

  ReshapeCall(
      LocalNode node, GrpcLinks links, PlacementLinks placement, SlotOperations operations) {
    this.node = node;
    this.links = links;
    this.placement = placement;
    this.operations = operations;
  }

  /** The operation; of a dry run, one without number and state. */
  Operation run(ReshapeRequest request) {
    MetadataState state = operations.newest();
    refuseObstacles(state);
    List<Node> newcomers =
        request.getAddNodes().getAdminsList().stream()
            .map(admin -> greet(admin, state))
            .distinct()
            .toList();
    Planner planner =
        new Planner(
            state,
            placement.survey(
                Stream.concat(state.getNodesList().stream(), newcomers.stream()).toList(),
                request.getBy()),
            request.getBy(),
            new SecureRandom());
    Reshaping plan =
        switch (request.getChangeCase()) {
          case ADD_NODES -> planner.addNodes(newcomers, request.getAddNodes().getEmpty());
          case REMOVE_NODE -> planner.removeNode(Names.node(state, request.getRemoveNode()), false);
          case ADD_SHARD ->
              planner.addShard(
                  request.getAddShard().getEmpty()
                      ? List.of()
                      : oneOrAll(state, request.getAddShard().getHalfOf()));
          case REMOVE_SHARD ->
              planner.removeShard(
                  Names.shard(state, request.getRemoveShard().getShard()),
                  oneOrAll(state, request.getRemoveShard().getInto()));
          case REBALANCE -> planner.rebalance(request.getRebalance().getReplicas(), Long.MAX_VALUE);
          case CHANGE_NOT_SET -> throw new MoveException("invalid", "what is to change?");
        };
    return request.getDryRun()
        ? Operation.newBuilder().setReshaping(plan).build()
        : operations.begin(plan);
  }

  private void refuseObstacles(MetadataState state) {
    if (state.getFeatureLevel() <= FeatureLevel.FIRST) {
      throw new MoveException(
          "old-level",
          "nodes and shards come and go once the upgrade has ended: see 'flotilla upgrade finalize'");
    }
    if (node.nodeSettings().stream()
        .anyMatch(each ->
            each.getName().equals(Keys.RAFT_TRANSPORT.name()) && each.getValue().equals("grpc"))) {
      throw new MoveException(
          "transport",
          "replicas move with " + Keys.RAFT_TRANSPORT + " links only: set that on all nodes");
    }
    String obstacle = Steps.obstacle(state.getOperationsList(), state.getNodesList());
    if (obstacle != null) {
      throw new MoveException("conflict", obstacle);
    }
  }

  private static List<Shard> oneOrAll(MetadataState state, String shard) {
    return shard.isEmpty() ? state.getShardsList() : List.of(Names.shard(state, shard));
  }

  private Node greet(Endpoint admin, MetadataState state) {
    ClusterView.Endpoint there = new ClusterView.Endpoint(admin.getHost(), admin.getPort());
    Greeting greeting;
    try {
      links.tryAtOnce(there);
      greeting =
          links
              .node(there, GREETING_TIMEOUT)
              .withWaitForReady()
              .greet(GreetRequest.getDefaultInstance());
    } catch (StatusRuntimeException e) {
      throw new AdminException(
          Errors.ofCall(e) instanceof NodeLinks.Refused
              ? AdminException.Kind.FORBIDDEN_NOW
              : AdminException.Kind.UNAVAILABLE,
          "node-failed",
          "node "
              + there
              + ": "
              + Errors.describe(e.getStatus())
              + ". Start it with an empty directory and this cluster's admin token, and name its admin port");
    }
    if (!greeting.getClusterId().isEmpty()
        && !greeting.getClusterId().equals(state.getClusterId())) {
      throw new MoveException(
          "foreign-node",
          "the node at "
              + there
              + " belongs to cluster "
              + greeting.getClusterId()
              + ": start it with an empty directory and without cluster.members");
    }
    return greeting.getNode();
  }
}
