package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.SlotSet;

/**
 * Immutable view of a replica's slot ownership, for other threads to read.
 *
 * @param served the slots whose commands it runs
 * @param inCutOver the slots that are frozen or sealed here and will shortly be served by this
 *     shard or another
 * @param arriving whether those slots are sealed
 */
public record ServedSlots(SlotSet served, SlotSet inCutOver, boolean arriving) {
  /** The value for a state machine that has applied nothing. */
  public static final ServedSlots NONE = new ServedSlots(SlotSet.NONE, SlotSet.NONE, false);

  /**
   * Whether this shard has a complete copy of the slot and is waiting for the migration to finish.
   */
  public boolean isArriving(int slot) {
    return arriving && inCutOver.has(slot);
  }
}
