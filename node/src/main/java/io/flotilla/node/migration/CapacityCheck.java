package io.flotilla.node.migration;

import io.flotilla.node.migration.MemoryForecast.Slots;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * Measures slots and the nodes that they move between, and checks them with a {@link
 * MemoryForecast}: once by their counted size, and once by the heap that they take.
 */
final class CapacityCheck {
  private final int to;
  private final Map<Integer, Slots> from = new HashMap<>();
  private final Map<Integer, Slots> heapFrom = new HashMap<>();
  private final Map<String, WeighResponse> responses;
  private final MemoryForecast forecast;
  private final MemoryForecast heapForecast;

  /** Asks the nodes for their sizes, which blocks. */
  CapacityCheck(MigrationRpc rpc, Shard destination, SlotSet slots) {
    to = destination.getNumber();
    MetadataState state = rpc.metadata();
    SlotSet present = SlotRanges.ownedBy(destination, state);
    SlotSet moving = slots.where(slot -> !present.has(slot));
    Map<Shard, Integer> slotCounts = new HashMap<>();
    Set<String> nodes = new HashSet<>(destination.getReplicasList());
    for (Shard shard : state.getShardsList()) {
      int count = SlotRanges.ownedBy(shard, state).where(moving::has).size();
      if (count > 0) {
        slotCounts.put(shard, count);
        nodes.addAll(shard.getReplicasList());
      }
    }
    responses =
        rpc.weigh(
            state.getNodesList().stream().filter(node -> nodes.contains(node.getId())).toList(),
            moving);
    slotCounts.forEach((shard, count) -> {
      String group = shard.getGroupId();
      from.put(
          shard.getNumber(),
          new Slots(count, max(each -> each.getBytesByGroupOrDefault(group, 0))));
      heapFrom.put(
          shard.getNumber(),
          new Slots(count, max(each -> each.getHeapBytesByGroupOrDefault(group, 0))));
    });
    forecast = forecast(state, destination, WeighResponse::getRoomBytes);
    heapForecast =
        forecast(
            state,
            destination,
            each -> each.hasFreeHeapBytes() ? each.getFreeHeapBytes() : Long.MAX_VALUE);
  }

  private MemoryForecast forecast(
      MetadataState state, Shard destination, ToLongFunction<WeighResponse> roomBytes) {
    Map<String, MemoryForecast.Report> reports = new HashMap<>();
    responses.forEach((node, each) ->
        reports.put(
            node,
            new MemoryForecast.Report(
                Math.min(roomBytes.applyAsLong(each), spareBytes(each, destination)),
                each.getHeap())));
    MemoryForecast created =
        new MemoryForecast(
            state,
            reports,
            shard -> max(each -> each.getServedBytesByGroupOrDefault(shard.getGroupId(), 0)));
    created.place(destination); // It may have been removed since the caller read it.
    return created;
  }

  /**
   * The data that a node can accept once the destination reserves two copies of the longest string.
   */
  private long spareBytes(WeighResponse node, Shard destination) {
    long growth =
        max(WeighResponse::getLargestStringBytes)
            - node.getLargestStringBytesByGroupOrDefault(destination.getGroupId(), 0);
    return node.hasSpareBytes() ? node.getSpareBytes() - 2 * Math.max(0, growth) : Long.MAX_VALUE;
  }

  /** The size of the slots that are not in the destination yet. */
  long bytes() {
    return sum(from);
  }

  private static long sum(Map<Integer, Slots> slots) {
    return slots.values().stream().mapToLong(Slots::bytes).sum();
  }

  /** Throws a {@link MoveException} unless the slots can move, batch by batch. */
  void checkMove() {
    forecast.moveSlots(from, to, max(WeighResponse::getLargestSlotBytes));
    heapForecast.checkHeaps(heapFrom, to, max(WeighResponse::getLargestSlotHeapBytes));
  }

  /**
   * Throws a {@link MoveException} unless the slots can move at once. A cache that refills during a
   * move may evict for ordinary batches, as it does for writes.
   */
  void checkBatch() {
    if (max(WeighResponse::getLargestSlotBytes) > forecast.ordinaryBatchBytes()) {
      forecast.moveSlots(from, to, bytes());
    } else {
      forecast.checkHeaps(from, to, bytes());
    }
    heapForecast.checkHeaps(heapFrom, to, sum(heapFrom));
  }

  private long max(ToLongFunction<WeighResponse> field) {
    return responses.values().stream().mapToLong(field).max().orElse(0);
  }
}
