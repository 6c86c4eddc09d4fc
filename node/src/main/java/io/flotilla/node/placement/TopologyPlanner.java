package io.flotilla.node.placement;

import io.flotilla.node.metadata.BootstrapPlan;
import io.flotilla.node.migration.MoveException;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.metadata.MetadataLimits;
import io.flotilla.statemachine.metadata.PlainSplit;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Turns one topology change request into steps. Has no side effects other than consuming random
 * numbers for new shard ids.
 *
 * <p>An infeasible request throws a {@link MoveException} that suggests an alternative.
 */
public final class TopologyPlanner {
  private final MetadataState state;
  private final PlannedLayout layout;
  private final RandomGenerator random;

  /** Creates a planner for one plan; nodes that did not respond count as down. */
  public TopologyPlanner(
      MetadataState state,
      Collection<SurveyResponse> responses,
      Measure by,
      RandomGenerator random) {
    this.state = state;
    this.layout = new PlannedLayout(state, new ClusterLoad(responses, by));
    this.random = random;
  }

  /**
   * Plans adding nodes. They get their share of replicas, and one new shard each if there was a
   * shard for every existing node, unless plain clients keep the cluster on one shard. Shards that
   * had too few replicas only for lack of nodes get more.
   *
   * @param replicas the configured replicas per shard; 0 means the default
   */
  public Reshaping addNodes(List<Node> nodes, boolean empty, int replicas) {
    for (Node node : nodes) {
      validateNewNode(node);
      layout.join(node);
    }
    addMetadataVoters(layout.nodes().size(), "");
    if (!empty) {
      requireAllReachable(", or add with --empty");
      addReplicas(
          layout.nodes().size() - nodes.size(), BootstrapPlan.targetReplicas(state, replicas));
      int shards =
          state.getShardsCount() >= layout.nodes().size() - nodes.size()
                  && !PlainSplit.requiresOneShard(state, layout.nodes())
              ? layout.nodes().size()
              : 0;
      List<Integer> added =
          Stream.generate(this::newShard)
              .limit(Math.max(0, shards - state.getShardsCount()))
              .toList();
      balance(added, Long.MAX_VALUE);
    }
    return plan("add " + nodes.stream().map(Node::getName).collect(Collectors.joining(", ")));
  }

  /** A shard that no further node can hold keeps its replicas, and the status warns about it. */
  private void addReplicas(int formerNodes, int replicas) {
    ReplicaPlacement placement = new ReplicaPlacement(layout, layout::weight);
    for (Shard shard : state.getShardsList()) {
      if (shard.getReplicasCount() >= formerNodes && shard.getReplicasCount() < replicas) {
        placement.resize(shard.getNumber(), replicas);
      }
    }
  }

  /**
   * Whether the node has been added completely. If its last addition failed or was canceled, adding
   * it again completes that work.
   */
  public boolean isMember(Node node) {
    return state.getNodesList().stream().anyMatch(each -> each.getId().equals(node.getId()))
        && state.getOperationsList().stream()
            .filter(
                operation -> operation.getReshaping().getCause() == Reshaping.Cause.CAUSE_OPERATOR)
            .filter(operation ->
                operation.getReshaping().getStepsList().stream()
                    .anyMatch(step -> step.getJoin().getId().equals(node.getId())))
            .max(Comparator.comparingLong(Operation::getNumber))
            .map(last -> last.getState() == Operation.State.STATE_DONE)
            .orElse(true);
  }

  private void validateNewNode(Node node) {
    if (state.getRetiredNodesList().contains(node.getId())) {
      throw new MoveException(
          "retired",
          node.getName() + " was removed from this cluster: start it with an empty directory");
    }
    if (node.getFeatureLevel() < state.getFeatureLevel()) {
      throw new MoveException(
          "old-program",
          node.getName()
              + " supports feature level "
              + node.getFeatureLevel()
              + ", but the cluster is at "
              + state.getFeatureLevel()
              + ": start it with the same version as the other nodes");
    }
    if (layout.nodes().stream()
        .anyMatch(other ->
            other.getName().equals(node.getName()) && !other.getId().equals(node.getId()))) {
      throw new MoveException(
          "name-taken",
          "a node named "
              + node.getName()
              + " already exists: give the new one a different node.name, or replace the old"
              + " one with 'flotilla node replace'");
    }
  }

  /**
   * Plans moving a node's replicas and its metadata vote to other nodes, whether or not it is
   * alive.
   *
   * @param keepZones whether to reject the plan if a shard would end up in fewer zones
   */
  public Reshaping removeNode(Node node, boolean keepZones) {
    String id = node.getId();
    ReplicaPlacement placement = new ReplicaPlacement(layout, layout::weight);
    for (Shard shard : layout.shards()) {
      if (shard.getReplicasList().contains(id)) {
        requireQuorum("shard " + shard.getNumber(), shard.getReplicasList());
        String to =
            placement
                .bestNode(shard, id)
                .filter(target -> !keepZones || placement.zoneGain(shard, id, target) >= 0)
                .orElseThrow(() ->
                    new MoveException(
                        "no-place",
                        "no other node can take the replica of shard "
                            + shard.getNumber()
                            + " from "
                            + node.getName()
                            + ": it needs a reachable, undrained node with free memory and no replica of that"
                            + " shard. Add one first ('flotilla node add')"
                            + (shard.getReplicasCount() > 1
                                ? ", or keep fewer replicas ('flotilla rebalance --replicas N')"
                                : "")));
        layout.moveReplica(shard.getNumber(), id, to);
      }
    }
    // A voter that is down is removed first; otherwise the enlarged quorum would depend on the new
    // voter.
    if (layout.isReachable(id)) {
      addMetadataVoters(layout.nodes().size() - 1, id);
    }
    layout.retire(id);
    requireQuorum("without " + node.getName() + " the metadata group", voters(""));
    addMetadataVoters(layout.nodes().size(), "");
    return plan("remove " + node.getName());
  }

  private List<String> voters(String leaving) {
    return layout.nodes().stream()
        .filter(Node::getMetadataVoter)
        .map(Node::getId)
        .filter(id -> !id.equals(leaving))
        .toList();
  }

  /** Promotes nodes until the metadata group has as many voters as a new cluster of this size. */
  private void addMetadataVoters(int nodes, String leaving) {
    for (int missing = BootstrapPlan.metadataVoters(nodes) - voters(leaving).size();
        missing > 0;
        missing--) {
      List<String> voters = voters(leaving);
      layout.usable().stream()
          .filter(id -> !id.equals(leaving) && !voters.contains(id))
          .min(Comparator.comparingLong(id -> layout.inZoneOf(id, voters)))
          .ifPresent(layout::promote);
    }
  }

  /** Plans a new shard that gets an equal share of these shards' slots. */
  public Reshaping addShard(List<Shard> sources) {
    int added = newShard();
    new SlotBalancer(layout)
        .balance(
            Stream.concat(numbers(sources).stream(), Stream.of(added)).toList(),
            List.of(added),
            Long.MAX_VALUE)
        .plan();
    return plan("add shard " + added);
  }

  private int newShard() {
    int replicas =
        state.getShardsList().stream()
            .mapToInt(shard ->
                Math.max(wantedReplicas(shard), layout.shard(shard.getNumber()).getReplicasCount()))
            .max()
            .orElseThrow();
    ReplicaPlacement placement = new ReplicaPlacement(layout, shard -> 1);
    int number =
        layout
            .addShard(
                placement.firstNode().orElseThrow(() -> tooFewNodes(replicas)), replicas, random)
            .getNumber();
    if (!placement.resize(number, replicas)) {
      throw tooFewNodes(replicas);
    }
    return number;
  }

  private static int wantedReplicas(Shard shard) {
    return shard.getReplicasCount() + shard.getMissingReplicas();
  }

  private static MoveException tooFewNodes(int replicas) {
    return new MoveException(
        "no-place",
        replicas
            + " replicas require "
            + replicas
            + " reachable, undrained nodes with free memory: see 'flotilla nodes', or add a node");
  }

  /** Plans moving a shard's slots to these shards and removing it. */
  public Reshaping removeShard(Shard shard, List<Shard> targetShards) {
    List<Integer> targets =
        numbers(targetShards).stream().filter(number -> number != shard.getNumber()).toList();
    if (targets.isEmpty() && state.getShardsCount() > 1) {
      throw new MoveException(
          "same-shard",
          "shard "
              + shard.getNumber()
              + " cannot be merged into itself: give --into another shard from 'flotilla shards'");
    }
    if (targets.isEmpty()) {
      throw new MoveException(
          "last-shard",
          "the slots of shard "
              + shard.getNumber()
              + " need another shard, but it is the only one: run 'flotilla shard add' first");
    }
    new SlotBalancer(layout).drain(shard.getNumber(), targets).plan();
    layout.removeShard(shard);
    return plan("remove shard " + shard.getNumber());
  }

  /**
   * Plans balancing the nodes, moving slots only if moving leaders and replicas is not enough.
   *
   * @param replicas replicas per shard; 0 keeps the current count
   * @param slotBytes maximum bytes of slots to move
   */
  public Reshaping rebalance(int replicas, long slotBytes) {
    if (replicas < 0 || replicas > MetadataLimits.MAX_REPLICAS) {
      throw new MoveException(
          "invalid", "a shard must have 1 to " + MetadataLimits.MAX_REPLICAS + " replicas");
    }
    requireAllReachable("");
    ReplicaPlacement placement = new ReplicaPlacement(layout, layout::weight);
    placement.leaders();
    for (Shard shard : state.getShardsList()) {
      if (replicas > 0 && !placement.resize(shard.getNumber(), replicas)) {
        throw tooFewNodes(replicas);
      }
    }
    balance(needsSlots() ? numbers(layout.shards()) : List.of(), slotBytes);
    return plan("rebalance");
  }

  private boolean needsSlots() {
    ReplicaPlacement trial =
        new ReplicaPlacement(new PlannedLayout(state, layout.clusterLoad()), layout::weight);
    trial.leaders();
    trial.replicas();
    trial.leaders();
    return !trial.nodesAreEven()
        && !ReplicaPlacement.isEven(layout.shards().stream().mapToDouble(layout::weight))
        && slotBalancer(numbers(layout.shards()), Long.MAX_VALUE).isSignificant();
  }

  /**
   * Places replicas by the weights that their shards will have once the target shards have received
   * their slots.
   */
  private void balance(List<Integer> targets, long slotBytes) {
    SlotBalancer finalBalance = slotBalancer(targets, Long.MAX_VALUE);
    ReplicaPlacement placement =
        new ReplicaPlacement(layout, shard -> finalBalance.weight(shard.getNumber()));
    placement.replicas();
    placement.leaders();
    slotBalancer(targets, slotBytes).plan();
    layout.checkEviction();
  }

  private SlotBalancer slotBalancer(List<Integer> targets, long maxBytes) {
    SlotBalancer slotBalancer = new SlotBalancer(layout);
    return targets.isEmpty()
        ? slotBalancer
        : slotBalancer.balance(numbers(layout.shards()), targets, maxBytes);
  }

  /** Plans completing what interrupted operations left unfinished, as far as currently possible. */
  Reshaping repair(List<Node> outsiders) {
    outsiders.forEach(layout::join);
    addMetadataVoters(layout.nodes().size(), "");
    ReplicaPlacement placement = new ReplicaPlacement(layout, layout::weight);
    state.getShardsList().stream()
        .filter(shard -> hasQuorum(shard.getReplicasList()))
        .forEach(shard -> placement.resize(shard.getNumber(), wantedReplicas(shard)));
    return plan("repair");
  }

  private boolean hasQuorum(List<String> voters) {
    return 2 * voters.stream().filter(layout::isReachable).count() > voters.size();
  }

  private void requireQuorum(String group, List<String> voters) {
    if (!hasQuorum(voters)) {
      throw new MoveException(
          "no-majority",
          group
              + " has no quorum of reachable voters: restore the nodes listed by 'flotilla status'");
    }
  }

  private void requireAllReachable(String alternative) {
    for (Node node : layout.nodes()) {
      if (!layout.isReachable(node.getId())) {
        throw new MoveException(
            "node-down",
            node.getName() + " is unreachable: start, replace or remove it first" + alternative);
      }
    }
  }

  private static List<Integer> numbers(List<Shard> shards) {
    return shards.stream().map(Shard::getNumber).toList();
  }

  private Reshaping plan(String description) {
    String blocker = PlainSplit.blocker(state, layout.steps());
    if (blocker != null) {
      throw new MoveException("plain-split", blocker);
    }
    return Reshaping.newBuilder()
        .setWhat(description)
        .addAllSteps(StepDurationEstimator.estimate(layout.steps(), state))
        .build();
  }
}
