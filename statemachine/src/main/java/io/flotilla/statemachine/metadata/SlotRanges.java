package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.statemachine.bytes.SlotSet;
import java.util.List;

/** Converts between slot sets and the slot ranges of metadata messages. */
public final class SlotRanges {
  private SlotRanges() {}

  /** The slots of these ranges. */
  public static SlotSet slots(List<SlotRange> ranges) {
    return SlotSet.of(ranges, SlotRange::getFirst, SlotRange::getLast);
  }

  /** The ranges of these slots. */
  public static List<SlotRange> of(SlotSet slots) {
    return slots.ranges(
        (first, last) -> SlotRange.newBuilder().setFirst(first).setLast(last).build());
  }

  /** The slots that a shard owns. */
  public static SlotSet ownedBy(Shard shard, MetadataState state) {
    return slots(
        state.getSlotsList().stream()
            .filter(owned -> owned.getShardNumber() == shard.getNumber())
            .map(OwnedSlots::getRange)
            .toList());
  }
}
