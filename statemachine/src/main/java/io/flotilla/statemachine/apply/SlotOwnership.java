package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.Entry.SlotRange;
import io.flotilla.statemachine.log.EntryCodec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Which slots this shard serves, and under which epoch it got them: replicated state, checked when
 * a command is applied, so that no stale router can write to a slot that has moved.
 *
 * <p>Invariant: an epoch of a slot never falls.
 */
final class SlotOwnership implements HeadPart {
  /** The epoch of a slot that the shard never owned. */
  private static final long NONE = 0;

  private final long[] epochs = new long[HashSlot.COUNT];

  /**
   * A bit for each slot that is owned: every command asks, and these 2 KB stay in the nearest
   * cache.
   */
  private final long[] owned = new long[HashSlot.COUNT / Long.SIZE];

  boolean owns(int slot) {
    return (owned[slot >>> 6] >>> slot & 1) != 0;
  }

  /**
   * Takes a range over where the epoch is newer; anything else is a repetition and does nothing.
   */
  void own(SlotRange range) {
    if (range.first() < 0 || range.last() >= HashSlot.COUNT || range.epoch() <= NONE) {
      return; // no metadata group writes this; every replica ignores it alike
    }
    for (int slot = range.first(); slot <= range.last(); slot++) {
      if (range.epoch() > epochs[slot]) {
        epochs[slot] = range.epoch();
        owned[slot >>> 6] |= 1L << slot;
      }
    }
  }

  /**
   * Ceases to serve slots, or serves them again. They keep their epochs, so no late word of an old
   * epoch brings them back.
   */
  void serve(SlotSet slots, boolean on) {
    slots.stream()
        .filter(slot -> owns(slot) != on)
        .forEach(slot -> owned[slot >>> 6] ^= 1L << slot);
  }

  /** Released slots count too. */
  long highestEpoch() {
    return Arrays.stream(epochs).max().orElse(NONE);
  }

  SlotSet served() {
    return SlotSet.of(owned);
  }

  /** The slots owned, as maximal ranges of one epoch, in order. */
  List<SlotRange> ranges() {
    return ranges(true);
  }

  private List<SlotRange> ranges(boolean served) {
    List<SlotRange> ranges = new ArrayList<>();
    int slot = 0;
    while (slot < HashSlot.COUNT) {
      int first = slot;
      long epoch = epochs[slot];
      while (slot < HashSlot.COUNT && epochs[slot] == epoch && owns(slot) == owns(first)) {
        slot++;
      }
      if (epoch != NONE && owns(first) == served) {
        ranges.add(new SlotRange(first, slot - 1, epoch));
      }
    }
    return ranges;
  }

  @Override
  public void save(ShardHead.Builder head) {
    ranges().forEach(range -> head.addOwned(EntryCodec.range(range)));
    ranges(false).forEach(range -> head.addReleased(EntryCodec.range(range)));
  }

  @Override
  public void restore(ShardHead head) {
    head.getOwnedList().forEach(range -> own(EntryCodec.range(range)));
    head.getReleasedList().forEach(range -> own(EntryCodec.range(range)));
    serve(EntryCodec.slots(head.getReleasedList()), false);
  }
}
