package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.SlotRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Maps each slot to its shard number and the epoch of that assignment. Stored as two arrays (160
 * KiB), with a view as ranges.
 */
public final class SlotOwners {
  /** No shard owns the slot. */
  public static final int NO_OWNER = -1;

  private final short[] owners = new short[MetadataLimits.SLOTS];
  private final long[] epochs = new long[MetadataLimits.SLOTS];

  SlotOwners() {
    Arrays.fill(owners, (short) NO_OWNER);
  }

  /** The number of the shard that owns the slot, or {@link #NO_OWNER}. */
  public int owner(int slot) {
    return owners[slot];
  }

  /** The epoch at which the owner acquired the slot; 0 if it has no owner. */
  public long epoch(int slot) {
    return epochs[slot];
  }

  /** The number of slots that have an owner. */
  public int assigned() {
    int n = 0;
    for (short owner : owners) {
      n += owner == NO_OWNER ? 0 : 1;
    }
    return n;
  }

  /**
   * The maximal ranges with one owner and one epoch, in ascending order. Slots without an owner are
   * skipped.
   */
  public List<OwnedSlots> ranges() {
    List<OwnedSlots> ranges = new ArrayList<>();
    for (int first = 0; first < owners.length; ) {
      int last = first;
      while (last + 1 < owners.length
          && owners[last + 1] == owners[first]
          && epochs[last + 1] == epochs[first]) {
        last++;
      }
      if (owners[first] != NO_OWNER) {
        ranges.add(
            OwnedSlots.newBuilder()
                .setRange(SlotRange.newBuilder().setFirst(first).setLast(last))
                .setShardNumber(owners[first])
                .setEpoch(epochs[first])
                .build());
      }
      first = last + 1;
    }
    return ranges;
  }

  boolean isFree(SlotRange range) {
    for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
      if (owners[slot] != NO_OWNER) {
        return false;
      }
    }
    return true;
  }

  void assign(SlotRange range, int shardNumber, long epoch) {
    Arrays.fill(owners, range.getFirst(), range.getLast() + 1, (short) shardNumber);
    Arrays.fill(epochs, range.getFirst(), range.getLast() + 1, epoch);
  }
}
