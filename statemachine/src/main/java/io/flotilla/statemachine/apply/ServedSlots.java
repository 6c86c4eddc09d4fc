package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.SlotSet;

/**
 * What a replica's machine says of slots, for other threads to read.
 *
 * @param served those whose commands it runs
 * @param inCutOver those that are frozen or sealed here: in a moment they are served, here or
 *     elsewhere
 * @param arriving whether those are sealed
 */
public record ServedSlots(SlotSet served, SlotSet inCutOver, boolean arriving) {
  /** Of a machine that has applied nothing. */
  public static final ServedSlots NONE = new ServedSlots(SlotSet.NONE, SlotSet.NONE, false);

  /** Whether a whole copy of the slot waits here for the word. */
  public boolean isArriving(int slot) {
    return arriving && inCutOver.has(slot);
  }
}
