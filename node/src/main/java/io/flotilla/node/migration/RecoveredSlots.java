package io.flotilla.node.migration;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.stream.IntStream;

/**
 * Whether the logs of a lone survivor agree on who has which slots. They end independently of one
 * another, so one may end before a move that another has seen committed; those slots would be
 * served by nobody, or served empty.
 */
public final class RecoveredSlots {
  private RecoveredSlots() {}

  /**
   * The slots of which a shard, at the end of its log, and the metadata differ once the open
   * migration is ended. Changes the machine.
   */
  public static SlotSet disputed(MetadataState state, Shard shard, ShardMachine machine) {
    for (Migration batch : state.getMigrationsList()) {
      if (batch.getFromShard().equals(shard.getId()) || batch.getToShard().equals(shard.getId())) {
        machine.apply(
            machine.appliedTerm(),
            machine.appliedIndex() + 1,
            new Entry.Move(0, SlotMover.finishing(batch)));
      }
    }
    SlotSet owned = SlotRanges.ownedBy(shard, state);
    SlotSet inCutOver = machine.moves().served().inCutOver();
    return SlotSet.of(
        IntStream.range(0, HashSlot.COUNT)
            .filter(slot -> owned.has(slot) != machine.owns(slot) || inCutOver.has(slot)));
  }
}
