package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.errands.Patience;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.SlotMoveStatus;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.admin.StepStatus;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.Steps;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Operations as the operator's service begins, shows and cancels them. */
final class OperationCalls {
  /** Half of a call, and of this at most, is spent waiting for a step to end. */
  private static final Duration WAY = Duration.ofMinutes(10);

  private final SlotOperations operations;

  private final ReshapeCall reshaping;

  OperationCalls(SlotOperations operations, ReshapeCall reshaping) {
    this.reshaping = reshaping;
    this.operations = operations;
  }

  /** The slots of a request. */
  static SlotSet slots(List<SlotRange> ranges) {
    for (SlotRange range : ranges) {
      if (range.getFirst() < 0
          || range.getFirst() > range.getLast()
          || range.getLast() >= ClusterView.SLOTS) {
        throw new AdminException(
            Kind.INVALID, "bad-slots", "slots go from 0 to " + (ClusterView.SLOTS - 1));
      }
    }
    return SlotSet.of(ranges, SlotRange::getFirst, SlotRange::getLast);
  }

  static List<SlotRange> ranges(SlotSet slots) {
    return slots.ranges(
        (first, last) -> SlotRange.newBuilder().setFirst(first).setLast(last).build());
  }

  OperationStatus move(ClusterContext cluster, MoveSlotsRequest request) {
    return told(
        cluster,
        () ->
            operations.begin(
                slots(request.getSlotsList()),
                Names.shard(cluster.state().get(), request.getToShard()),
                request.getFreezeFirst()));
  }

  OperationStatus reshape(ClusterContext cluster, ReshapeRequest request) {
    if (!request.getDryRun()) {
      makeWay();
    }
    return told(cluster, () -> reshaping.run(request));
  }

  /** What the cluster has begun by itself gives way to an operator. */
  void makeWay() {
    Supplier<Optional<Operation>> automatic =
        () ->
            Steps.running(operations.known().getOperationsList())
                .filter(OperationCalls::isAutomatic);
    automatic.get().ifPresent(running -> operations.stop(running.getNumber(), ""));
    new Patience(Calls.timeout(WAY).dividedBy(2)).until(() -> automatic.get().isEmpty());
  }

  private static boolean isAutomatic(Operation operation) {
    return operation.getReshaping().getCause() != Reshaping.Cause.CAUSE_OPERATOR;
  }

  OperationStatus cancel(ClusterContext cluster, long number) {
    return told(cluster, () -> operations.cancel(number));
  }

  ListOperationsResponse list(ClusterContext cluster, boolean localOnly) {
    MetadataState state = localOnly ? cluster.state().get() : operations.newest();
    return ListOperationsResponse.newBuilder()
        .addAllOperations(
            state.getOperationsList().stream().map(each -> status(state, each)).toList())
        .build();
  }

  private static OperationStatus told(ClusterContext cluster, Supplier<Operation> change) {
    try {
      return status(cluster.state().get(), change.get());
    } catch (MoveException e) {
      Kind kind =
          switch (e.reason()) {
            case "conflict" -> Kind.OVERTAKEN;
            case "invalid" -> Kind.INVALID;
            case "unknown-operation" -> Kind.NOT_FOUND;
            default -> Kind.FORBIDDEN_NOW;
          };
      throw new AdminException(kind, e.reason(), String.valueOf(e.getMessage()));
    }
  }

  private static OperationStatus status(MetadataState state, Operation operation) {
    MoveSlots move = operation.getMoveSlots();
    SlotSet slots = SlotOperations.slotsOf(operation);
    boolean runs = operation.getState() == Operation.State.STATE_RUNNING;
    long took =
        Math.max(
            0,
            (runs ? System.currentTimeMillis() : operation.getUpdatedMillis())
                - operation.getBegunMillis());
    OperationStatus.Builder status =
        OperationStatus.newBuilder()
            .setNumber(operation.getNumber())
            .setState(
                operation.getNumber() == 0
                    ? OperationState.OPERATION_STATE_PLANNED
                    : OperationState.valueOf("OPERATION_" + operation.getState()))
            .setNote(operation.getNote())
            .setBegunMillis(operation.getBegunMillis())
            .setTookMillis(took);
    if (operation.hasReshaping()) {
      return withSteps(status, operation, runs);
    }
    status.setMoveSlots(
        SlotMoveStatus.newBuilder()
            .addAllSlots(ranges(slots))
            .setToShardNumber(SlotOperations.shard(state, move.getToShard()).getNumber())
            .setSlotCount(slots.size())
            .setSlotsMoved(move.getSlotsMoved())
            .setKeysMoved(move.getKeysMoved())
            .setBytesMoved(move.getBytesMoved())
            .setBytesExpected(move.getBytesExpected()));
    if (runs && move.getSlotsMoved() > 0) {
      boolean byBytes = move.getBytesMoved() > 0 && move.getBytesMoved() < move.getBytesExpected();
      double done =
          byBytes
              ? (double) move.getBytesMoved() / move.getBytesExpected()
              : (double) move.getSlotsMoved() / slots.size();
      status.setLeftMillis(Math.round(took * (1 - done) / done));
    }
    return status.build();
  }

  private static OperationStatus withSteps(
      OperationStatus.Builder status, Operation operation, boolean runs) {
    Reshaping plan = operation.getReshaping();
    int done = plan.getStepsDone();
    plan.getStepsList()
        .forEach(step ->
            status
                .addStepsBuilder()
                .setWhat(step.getWhat())
                .setBytesExpected(step.getBytesExpected())
                .setBytesMoved(step.getBytesMoved())
                .setExpectedMillis(step.getExpectedMillis())
                .setTookMillis(step.getTookMillis()));
    if (operation.hasMoveSlots()) {
      status.getStepsBuilder(done).setBytesMoved(operation.getMoveSlots().getBytesMoved());
    }
    if (runs) {
      long inStep =
          status.getTookMillis()
              - status.getStepsList().stream().mapToLong(StepStatus::getTookMillis).sum();
      status.setLeftMillis(
          status.getStepsList().stream().skip(done).mapToLong(StepStatus::getExpectedMillis).sum()
              - Math.clamp(inStep, 0, plan.getSteps(done).getExpectedMillis()));
      if (plan.hasStopping() && operation.getNote().isEmpty()) {
        status.setNote("it stops when this step has ended");
      }
    }
    return status
        .setWhat(plan.getWhat())
        .setStepsDone(done)
        .setAutomatic(isAutomatic(operation))
        .build();
  }
}
