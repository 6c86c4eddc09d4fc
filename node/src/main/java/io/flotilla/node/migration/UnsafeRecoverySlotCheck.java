package io.flotilla.node.migration;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.stream.IntStream;

/**
 * Checks whether a lone survivor's logs agree on slot ownership. The logs end independently, so one
 * may end before a move that another has seen committed; those slots would be unserved or served
 * without their keys.
 */
public final class UnsafeRecoverySlotCheck {
  private UnsafeRecoverySlotCheck() {}

  /**
   * Returns the slots on which a shard, at the end of its log, disagrees with the metadata after
   * the open migration is finished. Modifies the state machine.
   */
  public static SlotSet disputed(MetadataState state, Shard shard, ShardStateMachine machine) {
    for (Migration batch : state.getMigrationsList()) {
      if (batch.getFromShard().equals(shard.getId()) || batch.getToShard().equals(shard.getId())) {
        machine.apply(
            machine.appliedTerm(),
            machine.appliedIndex() + 1,
            new LogEntry.Move(0, SlotMover.finishStep(batch)));
      }
    }
    SlotSet owned = SlotRanges.ownedBy(shard, state);
    SlotSet inCutOver = machine.moves().served().inCutOver();
    return SlotSet.of(
        IntStream.range(0, HashSlot.COUNT)
            .filter(slot -> owned.has(slot) != machine.owns(slot) || inCutOver.has(slot)));
  }
}
