package io.flotilla.node.admin;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.RpcHandlers;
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
import io.flotilla.statemachine.metadata.TopologySteps;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Admin service handlers that start, list and cancel operations. */
final class OperationHandlers {
  /**
   * The wait for a running step to finish is limited to half of this value or of the call's
   * remaining time.
   */
  private static final Duration PREEMPTION_TIMEOUT = Duration.ofMinutes(10);

  private final SlotOperations operations;

  private final TopologyChangeHandler topologyChanges;

  OperationHandlers(SlotOperations operations, TopologyChangeHandler topologyChanges) {
    this.topologyChanges = topologyChanges;
    this.operations = operations;
  }

  /** Parses the slot ranges of a request. */
  static SlotSet slots(List<SlotRange> ranges) {
    for (SlotRange range : ranges) {
      if (range.getFirst() < 0
          || range.getFirst() > range.getLast()
          || range.getLast() >= ClusterView.SLOTS) {
        throw new AdminException(
            Kind.INVALID, "bad-slots", "slots must be between 0 and " + (ClusterView.SLOTS - 1));
      }
    }
    return SlotSet.of(ranges, SlotRange::getFirst, SlotRange::getLast);
  }

  static List<SlotRange> ranges(SlotSet slots) {
    return slots.ranges(
        (first, last) -> SlotRange.newBuilder().setFirst(first).setLast(last).build());
  }

  OperationStatus move(ClusterContext cluster, MoveSlotsRequest request) {
    return runAndGetStatus(
        cluster,
        () ->
            operations.begin(
                slots(request.getSlotsList()),
                DisplayNames.shard(cluster.state().get(), request.getToShard()),
                request.getFreezeFirst()));
  }

  OperationStatus changeTopology(ClusterContext cluster, ReshapeRequest request) {
    if (!request.getDryRun()) {
      preemptAutomaticOperation();
    }
    return runAndGetStatus(cluster, () -> topologyChanges.run(request));
  }

  /** Stops a running automatic operation so that an operator's request can proceed. */
  void preemptAutomaticOperation() {
    Supplier<Optional<Operation>> automatic =
        () ->
            TopologySteps.running(operations.known().getOperationsList())
                .filter(OperationHandlers::isAutomatic);
    automatic.get().ifPresent(running -> operations.stop(running.getNumber(), ""));
    new RetryBudget(RpcHandlers.timeout(PREEMPTION_TIMEOUT).dividedBy(2))
        .retryUntil(() -> automatic.get().isEmpty());
  }

  private static boolean isAutomatic(Operation operation) {
    return operation.getReshaping().getCause() != Reshaping.Cause.CAUSE_OPERATOR;
  }

  OperationStatus cancel(ClusterContext cluster, long number) {
    return runAndGetStatus(cluster, () -> operations.cancel(number));
  }

  ListOperationsResponse list(ClusterContext cluster, boolean localOnly) {
    MetadataState state = localOnly ? cluster.state().get() : readNewest();
    return ListOperationsResponse.newBuilder()
        .addAllOperations(
            state.getOperationsList().stream().map(each -> status(state, each)).toList())
        .build();
  }

  /** A read proposes a barrier, but its failure must not be reported as that of a change. */
  private MetadataState readNewest() {
    try {
      return operations.newest();
    } catch (MetadataUnavailableException e) {
      throw new AdminException(
          Kind.UNAVAILABLE,
          "metadata-unavailable",
          "cannot read the operations: "
              + e.reason()
              + "; run 'flotilla status' to see which nodes are missing");
    }
  }

  private static OperationStatus runAndGetStatus(
      ClusterContext cluster, Supplier<Operation> change) {
    try {
      return status(cluster.state().get(), change.get());
    } catch (MoveException e) {
      Kind kind =
          switch (e.reason()) {
            case "conflict" -> Kind.ABORTED;
            case "invalid" -> Kind.INVALID;
            case "unknown-operation" -> Kind.NOT_FOUND;
            default -> Kind.FAILED_PRECONDITION;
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
                operation.getState() == Operation.State.STATE_UNSPECIFIED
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
        status.setNote("it will stop after the current step");
      }
    }
    return status
        .setWhat(plan.getWhat())
        .setStepsDone(done)
        .setAutomatic(isAutomatic(operation))
        .build();
  }
}
