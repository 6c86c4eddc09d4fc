package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.BeginMigration;
import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.DecideMigration;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Operation.State;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.statemachine.bytes.SlotSet;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Registry of long-running operations, with their requests and progress. A slot is part of at most
 * one running operation.
 */
final class Operations {
  private final NavigableMap<Long, Operation> byNumber = new TreeMap<>();

  Collection<Operation> all() {
    return byNumber.values();
  }

  void put(Operation operation) {
    byNumber.put(operation.getNumber(), operation);
  }

  boolean has(long number) {
    return byNumber.containsKey(number);
  }

  boolean hasRequest(String request) {
    return all().stream().anyMatch(each -> each.getRequest().equals(request));
  }

  @Nullable Operation running(long number) {
    Operation operation = byNumber.get(number);
    return operation != null && isRunning(operation) ? operation : null;
  }

  private static boolean isRunning(Operation operation) {
    return operation.getState() == State.STATE_RUNNING;
  }

  /** Returns the reason a step conflicts with the running operations, or null if it does not. */
  @Nullable String blocker(Step step) {
    SlotSet slots = SlotRanges.slots(step.getMoveSlots().getSlotsList());
    List<Operation> running = all().stream().filter(Operations::isRunning).toList();
    for (Operation other : running) {
      for (Step otherStep : stepsOf(other)) {
        SlotSet both = SlotRanges.slots(otherStep.getMoveSlots().getSlotsList()).where(slots::has);
        if (!both.isEmpty()) {
          return "slot " + both.first() + " is moving already, in operation " + other.getNumber();
        }
        if (movesSlotsToShardOf(step, otherStep) || movesSlotsToShardOf(otherStep, step)) {
          return "the shard is being changed by operation " + other.getNumber();
        }
      }
    }
    return running.size() < MetadataLimits.MAX_OPERATIONS
        ? null
        : "too many operations in progress: the limit is "
            + MetadataLimits.MAX_OPERATIONS
            + "; retry later";
  }

  private static List<Step> stepsOf(Operation operation) {
    return operation.hasReshaping()
        ? operation.getReshaping().getStepsList()
        : List.of(Step.newBuilder().setMoveSlots(operation.getMoveSlots()).build());
  }

  /** Whether the first step moves slots to a shard that the second adds or removes. */
  private static boolean movesSlotsToShardOf(Step one, Step other) {
    return one.hasMoveSlots()
        && List.of(other.getAddShard().getId(), other.getRemoveShard())
            .contains(one.getMoveSlots().getToShard());
  }

  /** Returns the reason a batch cannot start alongside those in progress, or null if it can. */
  @Nullable String blocker(BeginMigration batch, Collection<Migration> inProgress) {
    Operation operation = running(batch.getOperation());
    if (operation == null) {
      return "operation " + batch.getOperation() + " is not running";
    }
    MoveSlots requested = operation.getMoveSlots();
    if (!requested.getToShard().equals(batch.getToShard())
        || !SlotRanges.slots(batch.getSlotsList()).stream()
            .allMatch(SlotRanges.slots(requested.getSlotsList())::has)) {
      return "operation "
          + batch.getOperation()
          + " does not cover these slots or this destination";
    }
    List<String> shards = List.of(batch.getFromShard(), batch.getToShard());
    boolean busy =
        inProgress.stream()
            .anyMatch(other ->
                shards.contains(other.getFromShard()) || shards.contains(other.getToShard()));
    return busy ? "a shard can be in only one migration at a time" : null;
  }

  /** Starts an operation that moves this subset of the requested slots. */
  void begin(BeginOperation request, SlotSet slots) {
    put(
        begin(request)
            .setState(slots.isEmpty() ? State.STATE_DONE : State.STATE_RUNNING)
            .setMoveSlots(
                request.getMoveSlots().toBuilder().clearSlots().addAllSlots(SlotRanges.of(slots)))
            .build());
  }

  /** Returns the record for the next operation, after pruning old ended ones. */
  Operation.Builder begin(BeginOperation request) {
    long number = byNumber.isEmpty() ? 1 : byNumber.lastKey() + 1;
    all().stream()
        .filter(each -> !isRunning(each))
        .sorted(
            Comparator.comparingLong(Operation::getUpdatedMillis)
                .thenComparingLong(Operation::getNumber)
                .reversed())
        .skip(MetadataLimits.MAX_ENDED_OPERATIONS)
        .toList()
        .forEach(old -> byNumber.remove(old.getNumber()));
    return Operation.newBuilder()
        .setNumber(number)
        .setRequest(request.getRequest())
        .setState(State.STATE_RUNNING)
        .setBegunMillis(request.getNowMillis())
        .setUpdatedMillis(request.getNowMillis());
  }

  void stop(Operation operation, StopOperation request) {
    put(
        operation.toBuilder()
            .setState(request.getFailure().isEmpty() ? State.STATE_CANCELLED : State.STATE_FAILED)
            .setNote(request.getFailure())
            .setUpdatedMillis(request.getNowMillis())
            .build());
  }

  void decided(Migration batch, DecideMigration decision) {
    Operation operation = running(batch.getOperation());
    if (operation == null) {
      return;
    }
    MoveSlots.Builder move = operation.getMoveSlots().toBuilder();
    if (decision.getCommit()) {
      move.setSlotsMoved(move.getSlotsMoved() + SlotRanges.slots(batch.getSlotsList()).size())
          .setKeysMoved(move.getKeysMoved() + decision.getKeys())
          .setBytesMoved(move.getBytesMoved() + decision.getBytes());
    }
    put(
        operation.toBuilder()
            .setMoveSlots(move)
            .setNote(decision.getWhyAborted())
            .setUpdatedMillis(decision.getNowMillis())
            .build());
  }

  /** A move is done when both shards have applied the outcome of its last batch. */
  void ended(Migration batch) {
    Operation operation = running(batch.getOperation());
    if (operation != null
        && !operation.hasReshaping()
        && TopologySteps.hasMovedSlots(operation, List.of())) {
      put(operation.toBuilder().setState(State.STATE_DONE).build());
    }
  }
}
