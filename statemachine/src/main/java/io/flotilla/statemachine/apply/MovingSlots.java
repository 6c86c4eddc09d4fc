package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.EntryCodec;

/** A shard's part in the last migration that it has heard of. {@link SlotMoves} has the rules. */
final class MovingSlots implements HeadPart {
  private MoveState now = MoveState.getDefaultInstance();
  private SlotSet slots = SlotSet.NONE;

  MoveState now() {
    return now;
  }

  void become(MoveState.Builder next) {
    now = next.build();
    slots = EntryCodec.slots(now.getSlotsList());
  }

  /** The slots that are hidden here. */
  SlotSet slots() {
    return slots;
  }

  /** The slots of which this shard cannot tell whether they are its own. */
  SlotSet inCutOver() {
    return now.getPhase() == Phase.PHASE_ARRIVING ? SlotSet.NONE : slots;
  }

  boolean is(long number, Phase phase) {
    return now.getNumber() == number && now.getPhase() == phase;
  }

  @Override
  public void save(ShardHead.Builder head) {
    if (now.getNumber() != 0) {
      head.setMove(now);
    }
  }

  @Override
  public void restore(ShardHead head) {
    become(head.getMove().toBuilder());
  }
}
