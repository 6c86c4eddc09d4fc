package io.flotilla.node.placement;

import io.flotilla.node.metadata.Formation;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups.Led;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.Steps;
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
 * What the leader of the metadata group begins and stops by itself: it gives up steps that wait for
 * a dead node, removes nodes that stay silent, mends what stopped operations have left, and
 * balances if it is told to. One thread.
 */
public final class Caretaker {
  private static final Logger log = LoggerFactory.getLogger(Caretaker.class);

  /** For the node that a step needs: enough for a restart. */
  static final Duration PATIENCE = Duration.ofMinutes(1);

  /** Between two plans, each of which asks all nodes. */
  private static final Duration REPAIR_PAUSE = Duration.ofSeconds(5);

  private static final Duration BALANCE_PAUSE = Duration.ofMinutes(1);
  private static final Duration BUDGET_PERIOD = Duration.ofHours(1);

  /** So many looks in a row must find the cluster uneven: a burst moves nothing. */
  private static final int UNEVEN_LOOKS = 3;

  private final SlotOperations metadata;
  private final LocalGroups groups;
  private final PlacementLinks links;
  private final Map<String, Duration> silences = new HashMap<>();
  private Duration sinceRepair = REPAIR_PAUSE;
  private Duration sinceBalance = Duration.ZERO;
  private int unevenLooks;
  private String refusal = "";

  public Caretaker(SlotOperations metadata, LocalGroups groups, PlacementLinks links) {
    this.metadata = metadata;
    this.groups = groups;
    this.links = links;
  }

  /**
   * Looks once more. Time counts only while this node runs and leads: who is cut off or stands
   * still hears nobody.
   */
  public void look(Duration passed) {
    MetadataState state = metadata.known();
    Led led = groups.led(groups.metadataGroup());
    if (led == null || state.getFeatureLevel() <= FeatureLevel.FIRST) {
      silences.clear();
      return;
    }
    List<String> silent =
        state.getNodesList().stream().map(Node::getId).filter(id -> !groups.isAlive(id)).toList();
    silences.keySet().retainAll(silent);
    silent.forEach(id -> silences.merge(id, passed, Duration::plus));
    sinceRepair = sinceRepair.plus(passed);
    sinceBalance = sinceBalance.plus(passed);
    Steps.running(state.getOperationsList()).ifPresent(operation -> watch(state, operation));
    if (Steps.obstacle(state.getOperationsList(), state.getNodesList()) == null
        && sinceRepair.compareTo(REPAIR_PAUSE) >= 0
        && !repair(state, led)
        && silent.isEmpty()) {
      balance(state);
    }
  }

  private boolean isSilent(String node, Duration time) {
    return silences.getOrDefault(node, Duration.ZERO).compareTo(time) >= 0;
  }

  private void watch(MetadataState state, Operation operation) {
    sinceRepair = Duration.ZERO; // Whoever cancels it has the next turn.
    Reshaping plan = operation.getReshaping();
    if (plan.hasStopping()) {
      return;
    }
    Step step = Steps.current(operation);
    List<String> needed =
        new ArrayList<>(
            List.of(step.getJoin().getId(), step.getPromote(), step.getMoveReplica().getTo()));
    String shard = Steps.shardOf(step);
    if (!shard.isEmpty()
        && plan.getStepsList().stream()
            .anyMatch(each -> each.getAddShard().getId().equals(shard))) {
      needed.addAll(SlotOperations.shard(state, shard).getReplicasList());
    }
    for (Node node : state.getNodesList()) {
      if (needed.contains(node.getId()) && isSilent(node.getId(), PATIENCE)) {
        metadata.stop(
            operation.getNumber(),
            node.getName() + " has not answered for " + PATIENCE.toSeconds() + " s");
      } else if (plan.getCause() == Reshaping.Cause.CAUSE_REPAIR
          && groups.isAlive(node.getId())
          && plan.getStepsList().stream().anyMatch(each -> each.getRetire().equals(node.getId()))) {
        metadata.stop(operation.getNumber(), "");
      }
    }
  }

  private boolean repair(MetadataState state, Led led) {
    Duration after = Duration.ofSeconds(Long.parseLong(PlacementSetting.REBUILD_AFTER.in(state)));
    List<Function<Planner, Reshaping>> wishes = new ArrayList<>();
    state.getNodesList().stream()
        .filter(node -> !after.isZero() && !node.getDraining() && isSilent(node.getId(), after))
        .forEach(dead -> wishes.add(planner -> planner.removeNode(dead, true)));
    List<Node> outsiders =
        state.getNodesList().stream()
            .filter(node -> groups.isAlive(node.getId()) && !led.has(node.getId()))
            .toList();
    if (!outsiders.isEmpty()
        || state.getShardsList().stream().anyMatch(shard -> shard.getMissingReplicas() > 0)
        || state.getNodesList().stream().filter(Node::getMetadataVoter).count()
            < Formation.metadataVoters(state.getNodesCount())) {
      wishes.add(planner -> planner.repair(outsiders));
    }
    for (Function<Planner, Reshaping> wish : wishes) {
      sinceRepair = Duration.ZERO;
      if (begin(plan(state, Measure.MEASURE_BYTES, wish).setCause(Reshaping.Cause.CAUSE_REPAIR))) {
        return true;
      }
    }
    return false;
  }

  private void balance(MetadataState state) {
    String by = PlacementSetting.BALANCE_BY.in(state);
    if (by.equals(PlacementSetting.BALANCE_BY.initial)
        || sinceBalance.compareTo(BALANCE_PAUSE) < 0) {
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
    unevenLooks = plan.getStepsCount() == 0 ? 0 : unevenLooks + 1;
    if (unevenLooks >= UNEVEN_LOOKS && begin(plan.setCause(Reshaping.Cause.CAUSE_BALANCER))) {
      unevenLooks = 0;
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
    return Math.max(0, Long.parseLong(PlacementSetting.BALANCE_BUDGET.in(state)) - spent);
  }

  private static long cost(List<Step> steps) {
    return steps.stream().mapToLong(Step::getBytesExpected).sum();
  }

  /** Without steps if it cannot be done. */
  private Reshaping.Builder plan(
      MetadataState state, Measure by, Function<Planner, Reshaping> wish) {
    try {
      return wish
          .apply(new Planner(state, links.survey(state.getNodesList(), by), by, new SecureRandom()))
          .toBuilder();
    } catch (MoveException e) {
      if (!e.reason().equals(refusal)) {
        refusal = e.reason();
        log.warn("the cluster cannot help itself: {}", e.getMessage());
      }
      return Reshaping.newBuilder();
    }
  }

  private boolean begin(Reshaping.Builder plan) {
    if (plan.getStepsCount() == 0) {
      return false;
    }
    Operation begun = metadata.begin(plan.build());
    log.info("operation {} begins by itself: {}", begun.getNumber(), plan.getWhat());
    refusal = "";
    return true;
  }
}
