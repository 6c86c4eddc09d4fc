package io.flotilla.node.server;

import static io.flotilla.node.server.MemberAccess.shard;
import static io.flotilla.node.server.MemberAccess.waitFor;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.HeapCapacity;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.MigrationHandler;
import io.flotilla.node.session.stats.SlotLoad;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.HeapLimits;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.apply.SlotMoves;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** Measures slots and commits slot migration steps on the running node. */
final class LocalMigrationHandler implements MigrationHandler {
  private final Node self;
  private final NodeRuntimeState state;
  private final MemberAccess access;
  private final NodeMemory memory;
  private final DiskGuard disk;
  private final SlotLoad slotLoad;

  LocalMigrationHandler(
      Node self,
      NodeRuntimeState state,
      MemberAccess access,
      NodeMemory memory,
      DiskGuard disk,
      SlotLoad slotLoad) {
    this.self = self;
    this.state = state;
    this.access = access;
    this.memory = memory;
    this.disk = disk;
    this.slotLoad = slotLoad;
  }

  @Override
  public MoveStanding commitMoveStep(GroupId group, MoveStep step, Duration timeout) {
    ShardReplica shard = shard(access.member(), group);
    if (step.getStepCase() == MoveStep.StepCase.STEP_NOT_SET
        || !shard.features().supportsChunking()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "old-level",
          "the shard does not support this migration step yet; see 'flotilla upgrade" + " status'");
    }
    return waitFor(shard.commitMoveStep(step), timeout);
  }

  @Override
  public WeighResponse weigh(SlotSet slots, Duration timeout) {
    WeighResponse.Builder weights =
        WeighResponse.newBuilder()
            .setSpareBytes(memory.spareBytes())
            .setEvicts(memory.dataLimit().evicts())
            .setRoomBytes(freeBytes())
            .setFreeHeapBytes(memory.dataLimit().freeHeapBytes())
            .setHeap(heapLimits());
    for (ShardReplica shard : access.member().shards().shards()) {
      String group = shard.group().toString();
      var unused =
          waitFor(
              shard.onLoop(machine -> addWeights(weights, group, machine.moves(), slots)), timeout);
    }
    return weights.build();
  }

  private WeighResponse.Builder addWeights(
      WeighResponse.Builder weights, String group, SlotMoves moves, SlotSet slots) {
    SlotSet served = moves.served().served();
    return weights
        .putBytesByGroup(group, moves.bytesOf(slots))
        .putHeapBytesByGroup(
            group, memory.largestHeapBytes(moves.heapBoundOf(slots.stream().toArray())))
        .setLargestSlotHeapBytes(
            slots.stream()
                .mapToLong(slot -> memory.largestHeapBytes(moves.heapBoundOf(slot)))
                .reduce(weights.getLargestSlotHeapBytes(), Math::max))
        .putServedBytesByGroup(group, moves.bytesOf(served))
        .putLargestStringBytesByGroup(group, moves.largestMutableStringBytes(served))
        .setLargestStringBytes(
            Math.max(weights.getLargestStringBytes(), moves.largestMutableStringBytes(slots)))
        .setLargestSlotBytes(
            slots.stream()
                .mapToLong(moves::bytesOf)
                .reduce(weights.getLargestSlotBytes(), Math::max));
  }

  private HeapLimits.Builder heapLimits() {
    HeapCapacity heap = memory.dataLimit().capacity();
    return HeapLimits.newBuilder()
        .setThresholdBytes(heap.thresholdBytes())
        .setLogBytes(heap.logBytes());
  }

  private long freeBytes() {
    return memory.isFull() || disk.isLow() ? 0 : memory.dataLimit().freeBytes();
  }

  @Override
  public SurveyResponse survey(boolean load, Duration timeout) throws InterruptedException {
    SurveyResponse.Builder survey =
        SurveyResponse.newBuilder()
            .setNodeId(self.getId())
            .setRoomBytes(freeBytes())
            .setFreeHeapBytes(memory.dataLimit().freeHeapBytes())
            .setHeap(heapLimits());
    List<Long> zeros = Collections.nCopies(HashSlot.COUNT, 0L);
    survey
        .addAllKeys(zeros)
        .addAllBytes(zeros)
        .addAllHeapBytes(zeros)
        .addAllCommands(load ? slotLoad.measure() : zeros);
    ClusterMember member = state.member();
    for (ShardReplica shard : member == null ? List.<ShardReplica>of() : member.shards().shards()) {
      var unused =
          waitFor(
              shard.onLoop(machine -> {
                shard.slots().served().stream()
                    .forEach(slot ->
                        survey
                            .setKeys(slot, machine.keysInSlot(slot))
                            .setBytes(slot, machine.moves().bytesOf(slot))
                            .setHeapBytes(
                                slot, memory.largestHeapBytes(machine.moves().heapBoundOf(slot))));
                return survey;
              }),
              timeout);
    }
    return survey.build();
  }
}
