package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.EntryCodec;

/**
 * A shard's state in the latest slot migration it has seen. {@link SlotMoves} implements the
 * transitions.
 */
final class MovingSlots implements SnapshotHeaderSection {
  private MoveState current = MoveState.getDefaultInstance();
  private SlotSet slots = SlotSet.NONE;

  MoveState current() {
    return current;
  }

  void set(MoveState.Builder next) {
    current = next.build();
    slots = EntryCodec.slots(current.getSlotsList());
  }

  /** The slots that are hidden on this shard. */
  SlotSet slots() {
    return slots;
  }

  /** The slots in cutover: this shard does not know whether it owns them. */
  SlotSet inCutOver() {
    return current.getPhase() == Phase.PHASE_ARRIVING ? SlotSet.NONE : slots;
  }

  boolean is(long number, Phase phase) {
    return current.getNumber() == number && current.getPhase() == phase;
  }

  @Override
  public void save(ShardHead.Builder header) {
    if (current.getNumber() != 0) {
      header.setMove(current);
    }
  }

  @Override
  public void restore(ShardHead header) {
    set(header.getMove().toBuilder());
  }
}
