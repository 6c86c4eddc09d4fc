package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.SlotMoveStatus;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.statemachine.bytes.SlotSet;
import java.util.List;
import java.util.function.Supplier;

/** Operations as the operator's service begins, shows and cancels them. */
final class OperationCalls {
  private final SlotOperations operations;

  OperationCalls(SlotOperations operations) {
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
            .setState(OperationState.valueOf("OPERATION_" + operation.getState()))
            .setNote(operation.getNote())
            .setBegunMillis(operation.getBegunMillis())
            .setTookMillis(took)
            .setMoveSlots(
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
}
