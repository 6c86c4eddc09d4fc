package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry.SlotRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/**
 * Tracks the slots that this shard serves and the epoch at which it acquired each. This is
 * replicated state, checked when a command is applied, so that a stale router cannot write to a
 * slot that has moved.
 *
 * <p>Invariant: a slot's epoch never decreases.
 */
final class SlotOwnership implements SnapshotHeaderSection {
  /** The epoch of a slot that the shard never owned. */
  private static final long NONE = 0;

  private final long[] epochs = new long[HashSlot.COUNT];

  /** One bit per owned slot. Every command checks it, and these 2 KB stay in the L1 cache. */
  private final long[] owned = new long[HashSlot.COUNT / Long.SIZE];

  boolean owns(int slot) {
    return (owned[slot >>> 6] >>> slot & 1) != 0;
  }

  /**
   * Acquires the slots of the range whose epoch is newer. The rest are duplicates and are ignored.
   */
  void own(SlotRange range) {
    if (range.first() < 0 || range.last() >= HashSlot.COUNT || range.epoch() <= NONE) {
      return; // never written by the metadata group; all replicas ignore it
    }
    for (int slot = range.first(); slot <= range.last(); slot++) {
      if (range.epoch() > epochs[slot]) {
        epochs[slot] = range.epoch();
        owned[slot >>> 6] |= 1L << slot;
      }
    }
  }

  /**
   * Stops or resumes serving slots. They keep their epochs, so a late entry with an old epoch
   * cannot bring them back.
   */
  void setServed(SlotSet slots, boolean on) {
    slots.stream()
        .filter(slot -> owns(slot) != on)
        .forEach(slot -> owned[slot >>> 6] ^= 1L << slot);
  }

  /** Includes released slots. */
  long highestEpoch() {
    return Arrays.stream(epochs).max().orElse(NONE);
  }

  int servedCount() {
    int count = 0;
    for (long word : owned) {
      count += Long.bitCount(word);
    }
    return count;
  }

  /** The lowest slot that is not served, or {@link HashSlot#COUNT}. */
  int firstUnserved() {
    return BitSet.valueOf(owned).nextClearBit(0);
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

  /** Serves the same slots as the other, without their epochs. */
  void copyFrom(SlotOwnership other) {
    System.arraycopy(other.owned, 0, owned, 0, owned.length);
  }

  @Override
  public void save(ShardHead.Builder header) {
    ranges().forEach(range -> header.addOwned(EntryCodec.range(range)));
    ranges(false).forEach(range -> header.addReleased(EntryCodec.range(range)));
  }

  @Override
  public void restore(ShardHead header) {
    header.getOwnedList().forEach(range -> own(EntryCodec.range(range)));
    header.getReleasedList().forEach(range -> own(EntryCodec.range(range)));
    setServed(EntryCodec.slots(header.getReleasedList()), false);
  }
}
