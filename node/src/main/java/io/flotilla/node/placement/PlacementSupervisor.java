package io.flotilla.node.placement;

import io.flotilla.node.metadata.BootstrapPlan;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups.LeaderView;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.TopologySteps;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and stops operations automatically on the metadata leader: fails steps that wait for a
 * dead node, removes nodes that stay unreachable, repairs what stopped operations left behind, and
 * rebalances if configured. Single-threaded.
 */
public final class PlacementSupervisor {
  private static final Logger log = LoggerFactory.getLogger(PlacementSupervisor.class);

  /** How long a step waits for a node it needs; long enough for a restart. */
  static final Duration NODE_TIMEOUT = Duration.ofMinutes(1);

  /** Minimum interval between repair plans, each of which queries all nodes. */
  private static final Duration REPAIR_INTERVAL = Duration.ofSeconds(5);

  private static final Duration BALANCE_INTERVAL = Duration.ofMinutes(1);
  private static final Duration BUDGET_PERIOD = Duration.ofHours(1);

  /** Consecutive checks that must find the cluster unbalanced, so that a burst moves nothing. */
  private static final int UNBALANCED_CHECKS = 3;

  private final SlotOperations metadata;
  private final LocalGroups groups;
  private final PlacementRpc rpc;
  private final Map<String, Duration> downtimes = new HashMap<>();
  private Duration sinceRepair = REPAIR_INTERVAL;
  private Duration sinceBalance = Duration.ZERO;
  private int unbalancedChecks;
  private String lastRejection = "";

  public PlacementSupervisor(SlotOperations metadata, LocalGroups groups, PlacementRpc rpc) {
    this.metadata = metadata;
    this.groups = groups;
    this.rpc = rpc;
  }

  /**
   * Runs one check. Time counts only while this node is running and leading, because a partitioned
   * or paused node would see all others as down.
   */
  public void tick(Duration elapsed) {
    MetadataState state = metadata.known();
    LeaderView leaderView = groups.leaderView(groups.metadataGroup());
    if (leaderView == null || state.getFeatureLevel() < FeatureLevel.TOPOLOGY_CHANGES) {
      downtimes.clear();
      return;
    }
    List<String> down =
        state.getNodesList().stream().map(Node::getId).filter(id -> !groups.isAlive(id)).toList();
    downtimes.keySet().retainAll(down);
    down.forEach(id -> downtimes.merge(id, elapsed, Duration::plus));
    sinceRepair = sinceRepair.plus(elapsed);
    sinceBalance = sinceBalance.plus(elapsed);
    TopologySteps.running(state.getOperationsList())
        .ifPresent(operation -> watch(state, operation));
    if (TopologySteps.blocker(state.getOperationsList(), state.getNodesList()) == null
        && sinceRepair.compareTo(REPAIR_INTERVAL) >= 0
        && !repair(state, leaderView)
        && down.isEmpty()) {
      balance(state);
    }
  }

  private boolean isDownFor(String node, Duration time) {
    return downtimes.getOrDefault(node, Duration.ZERO).compareTo(time) >= 0;
  }

  private void watch(MetadataState state, Operation operation) {
    sinceRepair =
        Duration.ZERO; // Gives an operator who cancels it time to start the next operation.
    Reshaping plan = operation.getReshaping();
    if (plan.hasStopping()) {
      return;
    }
    Step step = TopologySteps.current(operation);
    List<String> needed =
        new ArrayList<>(
            List.of(step.getJoin().getId(), step.getPromote(), step.getMoveReplica().getTo()));
    String shard = TopologySteps.shardOf(step);
    if (!shard.isEmpty()
        && plan.getStepsList().stream()
            .anyMatch(each -> each.getAddShard().getId().equals(shard))) {
      needed.addAll(SlotOperations.shard(state, shard).getReplicasList());
    }
    for (Node node : state.getNodesList()) {
      if (needed.contains(node.getId()) && isDownFor(node.getId(), NODE_TIMEOUT)) {
        metadata.stop(
            operation.getNumber(),
            node.getName() + " has not responded for " + NODE_TIMEOUT.toSeconds() + " s");
      } else if (plan.getCause() == Reshaping.Cause.CAUSE_REPAIR
          && groups.isAlive(node.getId())
          && plan.getStepsList().stream().anyMatch(each -> each.getRetire().equals(node.getId()))) {
        metadata.stop(operation.getNumber(), "");
      }
    }
  }

  private boolean repair(MetadataState state, LeaderView leaderView) {
    Duration after = Duration.ofSeconds(ClusterSettings.REBUILD_AFTER.in(state));
    List<Function<TopologyPlanner, Reshaping>> requests = new ArrayList<>();
    state.getNodesList().stream()
        .filter(node -> !after.isZero() && !node.getDraining() && isDownFor(node.getId(), after))
        .forEach(dead -> requests.add(planner -> planner.removeNode(dead, true)));
    List<Node> outsiders =
        state.getNodesList().stream()
            .filter(node -> groups.isAlive(node.getId()) && !leaderView.has(node.getId()))
            .toList();
    if (!outsiders.isEmpty()
        || state.getShardsList().stream().anyMatch(shard -> shard.getMissingReplicas() > 0)
        || state.getNodesList().stream().filter(Node::getMetadataVoter).count()
            < BootstrapPlan.metadataVoters(state.getNodesCount())) {
      requests.add(planner -> planner.repair(outsiders));
    }
    for (Function<TopologyPlanner, Reshaping> request : requests) {
      sinceRepair = Duration.ZERO;
      if (begin(
          plan(state, Measure.MEASURE_BYTES, request).setCause(Reshaping.Cause.CAUSE_REPAIR))) {
        return true;
      }
    }
    return false;
  }

  private void balance(MetadataState state) {
    String by = ClusterSettings.BALANCE_BY.in(state);
    if (by.equals("off") || sinceBalance.compareTo(BALANCE_INTERVAL) < 0) {
      return;
    }
    sinceBalance = Duration.ZERO;
    long budget = budgetLeft(state);
    Reshaping.Builder plan =
        plan(
            state,
            Measure.valueOf("MEASURE_" + by.toUpperCase(Locale.ROOT)),
            planner -> planner.rebalance(0, budget));
    while (cost(plan.getStepsList()) > budget) {
      plan.removeSteps(plan.getStepsCount() - 1);
    }
    unbalancedChecks = plan.getStepsCount() == 0 ? 0 : unbalancedChecks + 1;
    if (unbalancedChecks >= UNBALANCED_CHECKS
        && begin(plan.setCause(Reshaping.Cause.CAUSE_BALANCER))) {
      unbalancedChecks = 0;
    }
  }

  private long budgetLeft(MetadataState state) {
    long spent =
        state.getOperationsList().stream()
            .filter(
                each -> metadata.nowMillis() - each.getUpdatedMillis() < BUDGET_PERIOD.toMillis())
            .map(Operation::getReshaping)
            .filter(each -> each.getCause() == Reshaping.Cause.CAUSE_BALANCER)
            .mapToLong(each -> cost(each.getStepsList()))
            .sum();
    return Math.max(0, ClusterSettings.BALANCE_BUDGET.in(state) - spent);
  }

  private static long cost(List<Step> steps) {
    return steps.stream().mapToLong(Step::getBytesExpected).sum();
  }

  /** Returns the plan, which has no steps if the request is infeasible. */
  private Reshaping.Builder plan(
      MetadataState state, Measure by, Function<TopologyPlanner, Reshaping> request) {
    try {
      return request
          .apply(
              new TopologyPlanner(
                  state, rpc.survey(state.getNodesList(), by), by, new SecureRandom()))
          .toBuilder();
    } catch (MoveException e) {
      if (!e.reason().equals(lastRejection)) {
        lastRejection = e.reason();
        log.warn(
            "cannot plan an automatic repair or rebalance; replicas stay where they are"
                + " until a retry succeeds: cause={}",
            e.getMessage());
      }
      return Reshaping.newBuilder();
    }
  }

  private boolean begin(Reshaping.Builder plan) {
    if (plan.getStepsCount() == 0) {
      return false;
    }
    Operation started = metadata.begin(plan.build());
    log.info(
        "started an automatic repair or rebalance: operation={} plan={}",
        started.getNumber(),
        plan.getWhat());
    lastRejection = "";
    return true;
  }
}
