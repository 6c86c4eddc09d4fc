package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.AddShard;
import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.EndStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.RegisterNode;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.RetireNode;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.Step.ReplicaMove;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.statemachine.bytes.SlotSet;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Advances a topology change through its steps, applying the metadata changes at the start and end
 * of each. A plan may be older than the state, so each step is validated when it starts, and one
 * that no longer applies fails the operation.
 *
 * <p>Methods return the reason nothing was changed, or null on success. A reason returned by {@code
 * enter} is stored in the replicated state, so its text must not change.
 */
final class TopologyChanges {
  private final MetadataStateMachine machine;
  private final ShardRegistry shards;
  private final Operations operations;

  TopologyChanges(MetadataStateMachine machine, ShardRegistry shards, Operations operations) {
    this.machine = machine;
    this.shards = shards;
    this.operations = operations;
  }

  @Nullable String begin(BeginOperation request) {
    String blocker = TopologySteps.blocker(operations.all(), machine.nodes().values());
    for (Step step : request.getReshaping().getStepsList()) {
      blocker = blocker == null ? operations.blocker(step) : blocker;
    }
    if (blocker == null) {
      blocker = PlainSplit.blocker(machine.state(), request.getReshaping().getStepsList());
    }
    if (blocker == null) {
      advance(operations.begin(request).setReshaping(request.getReshaping()));
    }
    return blocker;
  }

  private void advance(Operation.Builder operation) {
    Reshaping plan = operation.clearMoveSlots().clearNote().getReshaping();
    if (plan.getStepsDone() == plan.getStepsCount()) {
      operations.put(operation.setState(Operation.State.STATE_DONE).build());
    } else if (plan.hasStopping()) {
      end(operation.build(), plan.getStopping().getFailure());
    } else {
      String failure = enter(TopologySteps.current(operation.build()), operation);
      if (failure == null) {
        operations.put(operation.build());
      } else {
        end(operation.build(), failure);
      }
    }
  }

  /**
   * Starts a step, or returns why it cannot start. That text is stored in the operation, so
   * rewording it, or a rejection of RegisterNode or AddShard, requires a new feature level.
   */
  private @Nullable String enter(Step step, Operation.Builder operation) {
    return switch (step.getKindCase()) {
      case JOIN ->
          machine.nodes().containsKey(step.getJoin().getId())
              ? null
              : change(
                  MetadataEntry.newBuilder()
                      .setRegisterNode(RegisterNode.newBuilder().setNode(step.getJoin())));
      case ADD_SHARD ->
          change(
              MetadataEntry.newBuilder()
                  .setAddShard(AddShard.newBuilder().setShard(step.getAddShard())));
      case MOVE_SLOTS -> enter(step.getMoveSlots(), operation);
      default -> isApplicable(step) ? null : outdated(step);
    };
  }

  private @Nullable String enter(MoveSlots move, Operation.Builder operation) {
    Shard to = shards.find(move.getToShard());
    if (to == null) {
      return "no shard " + move.getToShard();
    }
    String blocker =
        PlainSplit.blocker(machine.state(), List.of(Step.newBuilder().setMoveSlots(move).build()));
    if (blocker != null) {
      return blocker;
    }
    SlotSet left =
        SlotRanges.slots(move.getSlotsList())
            .where(slot -> shards.slots().owner(slot) != to.getNumber());
    operation.setMoveSlots(move.toBuilder().clearSlots().addAllSlots(SlotRanges.of(left)));
    return null;
  }

  private static String outdated(Step step) {
    return "the cluster has changed since this was planned: " + step.getWhat();
  }

  private boolean isApplicable(Step step) {
    List<String> voters =
        machine.nodes().values().stream().filter(Node::getMetadataVoter).map(Node::getId).toList();
    return switch (step.getKindCase()) {
      case PROMOTE ->
          machine.nodes().containsKey(step.getPromote())
              && voters.size() < MetadataLimits.MAX_METADATA_VOTERS;
      case RETIRE ->
          machine.nodes().containsKey(step.getRetire())
              && !voters.equals(List.of(step.getRetire()))
              && shards.byNumber().values().stream()
                  .noneMatch(shard -> shard.getReplicasList().contains(step.getRetire()));
      case REMOVE_SHARD -> ownsNothing(step.getRemoveShard());
      case MOVE_REPLICA -> isApplicable(step.getMoveReplica());
      default -> step.hasPreferLeaders();
    };
  }

  private boolean isApplicable(ReplicaMove move) {
    Shard shard = shards.find(move.getShard());
    return shard != null
        && (move.getFrom().isEmpty() || shard.getReplicasList().contains(move.getFrom()))
        && !shard.getReplicasList().contains(move.getTo())
        && canHave(shard, TopologySteps.replicasAfter(shard, move));
  }

  private boolean canHave(Shard shard, List<String> replicas) {
    return MetadataRules.validateShard(
            TopologySteps.withReplicas(shard, replicas), machine.nodes().keySet())
        == null;
  }

  private boolean ownsNothing(String shardId) {
    Shard shard = shards.find(shardId);
    return shard != null
        && shards.slots().ranges().stream()
            .noneMatch(owned -> owned.getShardNumber() == shard.getNumber());
  }

  private boolean isIdle(String shardId) {
    return machine.migrations().values().stream()
        .noneMatch(
            batch -> batch.getFromShard().equals(shardId) || batch.getToShard().equals(shardId));
  }

  @Nullable String endStep(EndStep request) {
    Operation operation = operations.running(request.getOperation());
    if (operation == null
        || !operation.hasReshaping()
        || operation.getReshaping().getStepsDone() != request.getStep()) {
      return "that step of the topology change is not in progress";
    }
    Operation.Builder next = operation.toBuilder().setUpdatedMillis(request.getNowMillis());
    if (!request.getSetback().isEmpty()) {
      operations.put(next.setNote(request.getSetback()).build());
      return null;
    }
    Step step = TopologySteps.current(operation);
    String blocker = leave(step, operation, request);
    if (blocker != null) {
      return blocker;
    }
    if (TopologySteps.isReached(step, request.getVotersList())) {
      long before =
          operation.getReshaping().getStepsList().stream().mapToLong(Step::getTookMillis).sum();
      next.getReshapingBuilder()
          .setStepsDone(request.getStep() + 1)
          .getStepsBuilder(request.getStep())
          .setBytesMoved(request.getBytes() + operation.getMoveSlots().getBytesMoved())
          .setTookMillis(Math.max(0, request.getNowMillis() - operation.getBegunMillis() - before));
    }
    advance(next);
    return null;
  }

  private @Nullable String leave(Step step, Operation operation, EndStep request) {
    return switch (step.getKindCase()) {
      case PROMOTE ->
          setVoter(step.getPromote(), request.getVotersList().contains(step.getPromote()));
      case RETIRE -> {
        boolean stays = request.getVotersList().contains(step.getRetire());
        String rejection = setVoter(step.getRetire(), stays);
        yield rejection != null || stays
            ? rejection
            : change(
                MetadataEntry.newBuilder()
                    .setRetireNode(RetireNode.newBuilder().setNode(step.getRetire())));
      }
      case MOVE_REPLICA -> recordReplicas(step.getMoveReplica(), request);
      case MOVE_SLOTS ->
          TopologySteps.hasMovedSlots(operation, machine.migrations().values())
              ? null
              : "the slots of this topology change step are still moving";
      case REMOVE_SHARD ->
          maybeRemove(step.getRemoveShard())
              ? null
              : "the shard still owns slots or is in a migration";
      case PREFER_LEADERS -> {
        // An outdated preference is no reason to stop.
        String unused =
            change(MetadataEntry.newBuilder().setPreferLeaders(step.getPreferLeaders()));
        yield null;
      }
      case JOIN, ADD_SHARD, KIND_NOT_SET -> null;
    };
  }

  private @Nullable String setVoter(String node, boolean votes) {
    return change(
        MetadataEntry.newBuilder()
            .setChangeMetadataVoter(
                ChangeMetadataVoter.newBuilder().setNode(node).setVoter(votes)));
  }

  /** Records the replicas that the shard's leader reported, regardless of the plan. */
  private @Nullable String recordReplicas(ReplicaMove move, EndStep request) {
    Shard shard = shards.require(move.getShard());
    if (!canHave(shard, request.getVotersList())) {
      return "invalid replica set for shard " + shard.getNumber();
    }
    int wanted =
        move.getTo().isEmpty()
            ? shard.getReplicasCount() - 1
            : shard.getReplicasCount() + shard.getMissingReplicas();
    shards.put(
        TopologySteps.withReplicas(shard, request.getVotersList()).toBuilder()
            .setMissingReplicas(Math.max(0, wanted - request.getVotersCount()))
            .setSettledTerm(request.getTerm())
            .setSettledIndex(request.getIndex()));
    return null;
  }

  private boolean maybeRemove(String shardId) {
    boolean empty = ownsNothing(shardId) && isIdle(shardId);
    if (empty) {
      shards.remove(shards.require(shardId));
    }
    return empty;
  }

  /**
   * Stops an operation. If a group's membership may be changing, its leader must first report the
   * members.
   */
  void stop(Operation operation, StopOperation request) {
    Operation.Builder next = operation.toBuilder().setUpdatedMillis(request.getNowMillis());
    Step step = TopologySteps.current(operation);
    String shard = step.getMoveReplica().getShard();
    boolean willBeRemoved =
        added(operation).anyMatch(shard::equals) && ownsNothing(shard) && isIdle(shard);
    if (step.hasPromote() || step.hasRetire() || (step.hasMoveReplica() && !willBeRemoved)) {
      next.getReshapingBuilder().setStopping(request);
      operations.put(next.build());
    } else {
      end(next.build(), request.getFailure());
    }
  }

  /** Ends an operation and removes new shards that received no slots. */
  private void end(Operation operation, String failure) {
    added(operation).forEach(this::maybeRemove);
    operations.stop(
        operation,
        StopOperation.newBuilder()
            .setNowMillis(operation.getUpdatedMillis())
            .setFailure(failure)
            .build());
  }

  private static Stream<String> added(Operation operation) {
    return operation.getReshaping().getStepsList().stream()
        .filter(Step::hasAddShard)
        .map(step -> step.getAddShard().getId());
  }

  /** Applies a change that has its own entry type as part of the current entry. */
  private @Nullable String change(MetadataEntry.Builder entry) {
    ApplyResult result = machine.apply(machine.version(), entry.build());
    return result.done() ? null : result.message().getText();
  }
}
