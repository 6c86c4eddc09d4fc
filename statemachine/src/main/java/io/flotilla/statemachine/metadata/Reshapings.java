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
 * Takes a reshaping through its steps: what the beginning and the end of each change in the
 * metadata. A plan may be older than the state, so each step is checked when its turn comes, and
 * one that does not fit fails the operation.
 *
 * <p>Methods answer why nothing was changed, or null.
 */
final class Reshapings {
  private final MetadataMachine machine;
  private final Operations operations;

  Reshapings(MetadataMachine machine, Operations operations) {
    this.machine = machine;
    this.operations = operations;
  }

  @Nullable String begin(BeginOperation ask) {
    String obstacle = Steps.obstacle(operations.all(), machine.nodes().values());
    for (Step step : ask.getReshaping().getStepsList()) {
      obstacle = obstacle == null ? operations.obstacle(step) : obstacle;
    }
    if (obstacle == null) {
      goOn(operations.begin(ask).setReshaping(ask.getReshaping()));
    }
    return obstacle;
  }

  private void goOn(Operation.Builder operation) {
    Reshaping plan = operation.clearMoveSlots().clearNote().getReshaping();
    if (plan.getStepsDone() == plan.getStepsCount()) {
      operations.put(operation.setState(Operation.State.STATE_DONE).build());
    } else if (plan.hasStopping()) {
      end(operation.build(), plan.getStopping().getFailure());
    } else {
      String misfit = enter(Steps.current(operation.build()), operation);
      if (misfit == null) {
        operations.put(operation.build());
      } else {
        end(operation.build(), misfit);
      }
    }
  }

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
      default -> fits(step) ? null : outdated(step);
    };
  }

  private @Nullable String enter(MoveSlots move, Operation.Builder operation) {
    Shard to = machine.shardOfId(move.getToShard());
    if (to == null) {
      return "no shard " + move.getToShard();
    }
    SlotSet left =
        SlotRanges.slots(move.getSlotsList())
            .where(slot -> machine.slots().owner(slot) != to.getNumber());
    operation.setMoveSlots(move.toBuilder().clearSlots().addAllSlots(SlotRanges.of(left)));
    return null;
  }

  private static String outdated(Step step) {
    return "the cluster has changed since this was planned: " + step.getWhat();
  }

  private boolean fits(Step step) {
    List<String> voters =
        machine.nodes().values().stream().filter(Node::getMetadataVoter).map(Node::getId).toList();
    return switch (step.getKindCase()) {
      case PROMOTE ->
          machine.nodes().containsKey(step.getPromote())
              && voters.size() < MetadataLimits.MAX_METADATA_VOTERS;
      case RETIRE ->
          machine.nodes().containsKey(step.getRetire())
              && !voters.equals(List.of(step.getRetire()))
              && machine.shards().values().stream()
                  .noneMatch(shard -> shard.getReplicasList().contains(step.getRetire()));
      case REMOVE_SHARD -> ownsNothing(step.getRemoveShard());
      case MOVE_REPLICA -> fits(step.getMoveReplica());
      default -> step.hasPreferLeaders();
    };
  }

  private boolean fits(ReplicaMove move) {
    Shard shard = machine.shardOfId(move.getShard());
    return shard != null
        && (move.getFrom().isEmpty() || shard.getReplicasList().contains(move.getFrom()))
        && !shard.getReplicasList().contains(move.getTo())
        && canHave(shard, Steps.replicasAfter(shard, move));
  }

  private boolean canHave(Shard shard, List<String> replicas) {
    return MetadataRules.badShard(Steps.withReplicas(shard, replicas), machine.nodes().keySet())
        == null;
  }

  private boolean ownsNothing(String shardId) {
    Shard shard = machine.shardOfId(shardId);
    return shard != null
        && machine.slots().ranges().stream()
            .noneMatch(owned -> owned.getShardNumber() == shard.getNumber());
  }

  private boolean isIdle(String shardId) {
    return machine.migrations().values().stream()
        .noneMatch(
            batch -> batch.getFromShard().equals(shardId) || batch.getToShard().equals(shardId));
  }

  @Nullable String endStep(EndStep ask) {
    Operation operation = operations.running(ask.getOperation());
    if (operation == null
        || !operation.hasReshaping()
        || operation.getReshaping().getStepsDone() != ask.getStep()) {
      return "that step is not under way";
    }
    Operation.Builder next = operation.toBuilder().setUpdatedMillis(ask.getNowMillis());
    if (!ask.getSetback().isEmpty()) {
      operations.put(next.setNote(ask.getSetback()).build());
      return null;
    }
    Step step = Steps.current(operation);
    String obstacle = leave(step, operation, ask);
    if (obstacle != null) {
      return obstacle;
    }
    if (Steps.isReached(step, ask.getVotersList())) {
      long before =
          operation.getReshaping().getStepsList().stream().mapToLong(Step::getTookMillis).sum();
      next.getReshapingBuilder()
          .setStepsDone(ask.getStep() + 1)
          .getStepsBuilder(ask.getStep())
          .setBytesMoved(ask.getBytes() + operation.getMoveSlots().getBytesMoved())
          .setTookMillis(Math.max(0, ask.getNowMillis() - operation.getBegunMillis() - before));
    }
    goOn(next);
    return null;
  }

  private @Nullable String leave(Step step, Operation operation, EndStep ask) {
    return switch (step.getKindCase()) {
      case PROMOTE -> vote(step.getPromote(), ask.getVotersList().contains(step.getPromote()));
      case RETIRE -> {
        boolean stays = ask.getVotersList().contains(step.getRetire());
        String refusal = vote(step.getRetire(), stays);
        yield refusal != null || stays
            ? refusal
            : change(
                MetadataEntry.newBuilder()
                    .setRetireNode(RetireNode.newBuilder().setNode(step.getRetire())));
      }
      case MOVE_REPLICA -> settle(step.getMoveReplica(), ask);
      case MOVE_SLOTS ->
          Steps.hasMovedSlots(operation, machine.migrations().values())
              ? null
              : "its slots still move";
      case REMOVE_SHARD -> maybeRemove(step.getRemoveShard()) ? null : "its slots still move";
      case PREFER_LEADERS -> {
        // A wish that no longer fits is no reason to stop.
        String unused =
            change(MetadataEntry.newBuilder().setPreferLeaders(step.getPreferLeaders()));
        yield null;
      }
      case JOIN, ADD_SHARD, KIND_NOT_SET -> null;
    };
  }

  private @Nullable String vote(String node, boolean votes) {
    return change(
        MetadataEntry.newBuilder()
            .setChangeMetadataVoter(
                ChangeMetadataVoter.newBuilder().setNode(node).setVoter(votes)));
  }

  /** The shard's replicas are what its leader has found, whatever was planned. */
  private @Nullable String settle(ReplicaMove move, EndStep ask) {
    Shard shard = machine.requireShard(move.getShard());
    if (!canHave(shard, ask.getVotersList())) {
      return "these cannot be the replicas of shard " + shard.getNumber();
    }
    int wanted =
        move.getTo().isEmpty()
            ? shard.getReplicasCount() - 1
            : shard.getReplicasCount() + shard.getMissingReplicas();
    machine.putShard(
        Steps.withReplicas(shard, ask.getVotersList()).toBuilder()
            .setMissingReplicas(Math.max(0, wanted - ask.getVotersCount()))
            .setSettledTerm(ask.getTerm())
            .setSettledIndex(ask.getIndex()));
    return null;
  }

  private boolean maybeRemove(String shardId) {
    boolean empty = ownsNothing(shardId) && isIdle(shardId);
    if (empty) {
      machine.removeShard(machine.requireShard(shardId));
    }
    return empty;
  }

  /** Where a group's members may be changing, its leader must first tell what they are. */
  void stop(Operation operation, StopOperation ask) {
    Operation.Builder next = operation.toBuilder().setUpdatedMillis(ask.getNowMillis());
    Step step = Steps.current(operation);
    String shard = step.getMoveReplica().getShard();
    boolean goesWhole =
        added(operation).anyMatch(shard::equals) && ownsNothing(shard) && isIdle(shard);
    if (step.hasPromote() || step.hasRetire() || (step.hasMoveReplica() && !goesWhole)) {
      next.getReshapingBuilder().setStopping(ask);
      operations.put(next.build());
    } else {
      end(next.build(), ask.getFailure());
    }
  }

  /** New shards that have got no slot go again. */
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

  /** A change that has an entry of its own, made as part of the one that is being applied. */
  private @Nullable String change(MetadataEntry.Builder entry) {
    Verdict verdict = machine.apply(machine.version(), entry.build());
    return verdict.done() ? null : verdict.message().getText();
  }
}
