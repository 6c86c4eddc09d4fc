package io.flotilla.node.migration;

import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.EndStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.UUID;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/** Starts, lists and cancels operations from any node. Calls block. */
public final class SlotOperations {

  private final MigrationRpc rpc;
  private final LongSupplier wallMillis;

  public SlotOperations(MigrationRpc rpc, LongSupplier wallMillis) {
    this.rpc = rpc;
    this.wallMillis = wallMillis;
  }

  /** Returns the metadata as applied on this node. */
  public MetadataState known() {
    return rpc.metadata();
  }

  /** Returns the metadata including every change acknowledged on any node. */
  public MetadataState newest() {
    rpc.change(MetadataGroup.BARRIER);
    return known();
  }

  /**
   * Starts a slot move.
   *
   * @throws MoveException if it is rejected; nothing has started
   */
  public Operation begin(SlotSet slots, Shard to, boolean freezeFirst) {
    if (known().getFeatureLevel() < FeatureLevel.SLOT_MOVES) {
      throw new MoveException(
          "old-level",
          "moving slots requires a finalized upgrade: see 'flotilla upgrade finalize'");
    }
    CapacityCheck capacity = new CapacityCheck(rpc, to, slots);
    capacity.checkMove();
    return begin(
        BeginOperation.newBuilder()
            .setMoveSlots(
                MoveSlots.newBuilder()
                    .addAllSlots(SlotRanges.of(slots))
                    .setToShard(to.getId())
                    .setFreezeFirst(freezeFirst)
                    .setBytesExpected(capacity.bytes())));
  }

  /** Starts a topology change. */
  public Operation begin(Reshaping plan) {
    return begin(BeginOperation.newBuilder().setReshaping(plan));
  }

  private Operation begin(BeginOperation.Builder operation) {
    String request = UUID.randomUUID().toString();
    change(
        MetadataEntry.newBuilder()
            .setBeginOperation(operation.setRequest(request).setNowMillis(nowMillis())));
    return known().getOperationsList().stream()
        .filter(each -> each.getRequest().equals(request))
        .findAny()
        .orElseThrow();
  }

  /** Stops an operation at its current point; a finished operation is left unchanged. */
  public Operation cancel(long number) {
    get(newest(), number);
    stop(number, "");
    return get(known(), number);
  }

  /** Fails an operation with this reason, or cancels it if the reason is empty. */
  public void stop(long number, String failure) {
    change(
        MetadataEntry.newBuilder()
            .setStopOperation(
                StopOperation.newBuilder()
                    .setNumber(number)
                    .setNowMillis(nowMillis())
                    .setFailure(failure)));
  }

  /** Reports the result of a topology change step; has no effect if that step is already over. */
  public void endStep(EndStep.Builder report) {
    rpc.change(MetadataEntry.newBuilder().setEndStep(report.setNowMillis(nowMillis())).build());
  }

  /** Returns the time used for record timestamps. */
  public long nowMillis() {
    return wallMillis.getAsLong();
  }

  private void change(MetadataEntry.Builder entry) {
    switch (rpc.change(entry.build())) {
      case ApplyResult.Conflict conflict -> throw new MoveException("conflict", conflict.reason());
      case ApplyResult.Invalid invalid -> throw new MoveException("invalid", invalid.reason());
      default -> {}
    }
  }

  /** Returns the operation with this number. */
  public static Operation get(MetadataState state, long number) {
    return state.getOperationsList().stream()
        .filter(each -> each.getNumber() == number)
        .findAny()
        .orElseThrow(
            () -> new MoveException("unknown-operation", "operation " + number + " not found"));
  }

  /** Returns the running operations, oldest first. */
  public static Stream<Operation> running(MetadataState state) {
    return state.getOperationsList().stream()
        .filter(each -> each.getState() == Operation.State.STATE_RUNNING);
  }

  /** All slots that an operation moves. */
  public static SlotSet slotsOf(Operation operation) {
    return SlotRanges.slots(operation.getMoveSlots().getSlotsList());
  }

  /** Returns the shard with this id; for a removed shard, only its identifiers. */
  public static Shard shard(MetadataState state, String id) {
    return Stream.concat(state.getShardsList().stream(), state.getRemovedShardsList().stream())
        .filter(each -> each.getId().equals(id))
        .findAny()
        .orElseThrow();
  }
}
