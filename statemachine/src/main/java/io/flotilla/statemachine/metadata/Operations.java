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
 * The records of what takes long: what was asked for, and how far it has come. A slot is in one
 * running operation at most.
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
    return operation != null && runs(operation) ? operation : null;
  }

  private static boolean runs(Operation operation) {
    return operation.getState() == State.STATE_RUNNING;
  }

  /** Why a step cannot be taken beside the operations that run; null if it can. */
  @Nullable String obstacle(Step step) {
    SlotSet slots = SlotRanges.slots(step.getMoveSlots().getSlotsList());
    List<Operation> running = all().stream().filter(Operations::runs).toList();
    for (Operation other : running) {
      for (Step its : stepsOf(other)) {
        SlotSet both = SlotRanges.slots(its.getMoveSlots().getSlotsList()).where(slots::has);
        if (!both.isEmpty()) {
          return "slot " + both.first() + " is moving already, in operation " + other.getNumber();
        }
        if (feeds(step, its) || feeds(its, step)) {
          return "the shard is being changed by operation " + other.getNumber();
        }
      }
    }
    return running.size() < MetadataLimits.MAX_OPERATIONS
        ? null
        : running.size() + " operations are under way";
  }

  private static List<Step> stepsOf(Operation operation) {
    return operation.hasReshaping()
        ? operation.getReshaping().getStepsList()
        : List.of(Step.newBuilder().setMoveSlots(operation.getMoveSlots()).build());
  }

  /** Whether the one moves slots to a shard that the other adds or removes. */
  private static boolean feeds(Step one, Step other) {
    return one.hasMoveSlots()
        && List.of(other.getAddShard().getId(), other.getRemoveShard())
            .contains(one.getMoveSlots().getToShard());
  }

  /** Why a batch cannot begin beside those under way; null if it can. */
  @Nullable String obstacle(BeginMigration batch, Collection<Migration> underWay) {
    Operation operation = running(batch.getOperation());
    if (operation == null) {
      return "operation " + batch.getOperation() + " does not run";
    }
    MoveSlots asked = operation.getMoveSlots();
    if (!asked.getToShard().equals(batch.getToShard())
        || !SlotRanges.slots(batch.getSlotsList()).stream()
            .allMatch(SlotRanges.slots(asked.getSlotsList())::has)) {
      return "operation " + batch.getOperation() + " asks for something else";
    }
    List<String> shards = List.of(batch.getFromShard(), batch.getToShard());
    boolean busy =
        underWay.stream()
            .anyMatch(other ->
                shards.contains(other.getFromShard()) || shards.contains(other.getToShard()));
    return busy ? "a shard is in one migration at a time" : null;
  }

  /** Begins to move these of the slots that were asked for. */
  void begin(BeginOperation ask, SlotSet slots) {
    put(
        begin(ask)
            .setState(slots.isEmpty() ? State.STATE_DONE : State.STATE_RUNNING)
            .setMoveSlots(
                ask.getMoveSlots().toBuilder().clearSlots().addAllSlots(SlotRanges.of(slots)))
            .build());
  }

  /** The record of the next operation, for which old ones make room. */
  Operation.Builder begin(BeginOperation ask) {
    long number = byNumber.isEmpty() ? 1 : byNumber.lastKey() + 1;
    all().stream()
        .filter(each -> !runs(each))
        .sorted(
            Comparator.comparingLong(Operation::getUpdatedMillis)
                .thenComparingLong(Operation::getNumber)
                .reversed())
        .skip(MetadataLimits.MAX_ENDED_OPERATIONS)
        .toList()
        .forEach(old -> byNumber.remove(old.getNumber()));
    return Operation.newBuilder()
        .setNumber(number)
        .setRequest(ask.getRequest())
        .setState(State.STATE_RUNNING)
        .setBegunMillis(ask.getNowMillis())
        .setUpdatedMillis(ask.getNowMillis());
  }

  void stop(Operation operation, StopOperation ask) {
    put(
        operation.toBuilder()
            .setState(ask.getFailure().isEmpty() ? State.STATE_CANCELLED : State.STATE_FAILED)
            .setNote(ask.getFailure())
            .setUpdatedMillis(ask.getNowMillis())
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

  /** A move is done when both shards have followed its last batch. */
  void ended(Migration batch) {
    Operation operation = running(batch.getOperation());
    if (operation != null
        && !operation.hasReshaping()
        && Steps.hasMovedSlots(operation, List.of())) {
      put(operation.toBuilder().setState(State.STATE_DONE).build());
    }
  }
}
