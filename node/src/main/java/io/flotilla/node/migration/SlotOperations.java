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
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.metadata.Verdict;
import java.util.UUID;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/** Begins, shows and cancels operations, at any node. Calls block. */
public final class SlotOperations {
  private static final int LEVEL = 2;

  private final MoveLinks links;
  private final LongSupplier wallMillis;

  public SlotOperations(MoveLinks links, LongSupplier wallMillis) {
    this.links = links;
    this.wallMillis = wallMillis;
  }

  /** The metadata as this node has them. */
  public MetadataState known() {
    return links.metadata();
  }

  /** The metadata with every change that was acknowledged anywhere. */
  public MetadataState newest() {
    links.change(MetadataGroup.BARRIER);
    return known();
  }

  /**
   * Begins a move.
   *
   * @throws MoveException if it is refused; nothing has begun
   */
  public Operation begin(SlotSet slots, Shard to, boolean freezeFirst) {
    if (known().getFeatureLevel() < LEVEL) {
      throw new MoveException(
          "old-level", "slots move once the upgrade has ended: see 'flotilla upgrade finalize'");
    }
    long bytes = Room.check(links, to, slots, SlotMover.BATCH_BYTES);
    return begin(
        BeginOperation.newBuilder()
            .setMoveSlots(
                MoveSlots.newBuilder()
                    .addAllSlots(SlotRanges.of(slots))
                    .setToShard(to.getId())
                    .setFreezeFirst(freezeFirst)
                    .setBytesExpected(bytes)));
  }

  /** The same for a reshaping. */
  public Operation begin(Reshaping plan) {
    return begin(BeginOperation.newBuilder().setReshaping(plan));
  }

  private Operation begin(BeginOperation.Builder ask) {
    String request = UUID.randomUUID().toString();
    change(
        MetadataEntry.newBuilder()
            .setBeginOperation(ask.setRequest(request).setNowMillis(nowMillis())));
    return known().getOperationsList().stream()
        .filter(each -> each.getRequest().equals(request))
        .findAny()
        .orElseThrow();
  }

  /** Ends an operation where it stands; one that has ended stays as it is. */
  public Operation cancel(long number) {
    get(newest(), number);
    stop(number, "");
    return get(known(), number);
  }

  /** Has an operation fail for this reason, or without one be cancelled. */
  public void stop(long number, String failure) {
    change(
        MetadataEntry.newBuilder()
            .setStopOperation(
                StopOperation.newBuilder()
                    .setNumber(number)
                    .setNowMillis(nowMillis())
                    .setFailure(failure)));
  }

  /** Reports on a step of a reshaping; nothing comes of it if that is over. */
  public void endStep(EndStep.Builder report) {
    links.change(MetadataEntry.newBuilder().setEndStep(report.setNowMillis(nowMillis())).build());
  }

  /** The time that records are stamped with. */
  public long nowMillis() {
    return wallMillis.getAsLong();
  }

  private void change(MetadataEntry.Builder entry) {
    switch (links.change(entry.build())) {
      case Verdict.Conflict conflict -> throw new MoveException("conflict", conflict.why());
      case Verdict.Invalid invalid -> throw new MoveException("invalid", invalid.why());
      default -> {}
    }
  }

  /** The operation of this number. */
  public static Operation get(MetadataState state, long number) {
    return state.getOperationsList().stream()
        .filter(each -> each.getNumber() == number)
        .findAny()
        .orElseThrow(
            () -> new MoveException("unknown-operation", "there is no operation " + number));
  }

  /** Those that run, the oldest first. */
  public static Stream<Operation> running(MetadataState state) {
    return state.getOperationsList().stream()
        .filter(each -> each.getState() == Operation.State.STATE_RUNNING);
  }

  /** All slots that an operation moves. */
  public static SlotSet slotsOf(Operation operation) {
    return SlotRanges.slots(operation.getMoveSlots().getSlotsList());
  }

  /** The shard of this id; of a removed one, its names. */
  public static Shard shard(MetadataState state, String id) {
    return Stream.concat(state.getShardsList().stream(), state.getRemovedShardsList().stream())
        .filter(each -> each.getId().equals(id))
        .findAny()
        .orElseThrow();
  }
}
