package io.flotilla.statemachine.archive;

import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.EntryCodec;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the snapshot that has each slot's keys at a consistent cut: that of the shard that serves
 * the slot, or else of the one that froze it in the latest migration. An earlier source can still
 * hold a stale frozen copy. A database other than 0 goes with its anchor slot.
 */
public final class SlotSources {
  /** Thrown if the snapshots are not from a consistent cut. */
  public static final class InconsistentCutException extends Exception {
    private static final long serialVersionUID = 1;

    private InconsistentCutException(String message) {
      super(message);
    }
  }

  private SlotSources() {}

  /**
   * Returns the slots to take from each snapshot, which include frozen ones that its header does
   * not list as owned.
   *
   * @param headers the header of each shard's snapshot at the cut
   * @param assigned the slots that must be present, such as those of the base
   * @throws InconsistentCutException if two shards serve a slot, or none has an assigned one
   */
  public static SortedMap<ShardId, SlotSet> choose(
      Map<ShardId, ShardHead> headers, SlotSet assigned) throws InconsistentCutException {
    @Nullable ShardId[] sources = new ShardId[HashSlot.COUNT];
    for (Map.Entry<ShardId, ShardHead> each : new TreeMap<>(headers).entrySet()) {
      for (int slot : EntryCodec.slots(each.getValue().getOwnedList()).stream().toArray()) {
        if (sources[slot] != null) {
          throw new InconsistentCutException(
              "slot " + slot + " is served by shards " + sources[slot] + " and " + each.getKey());
        }
        sources[slot] = each.getKey();
      }
    }
    for (Map.Entry<ShardId, ShardHead> each : frozenLatestFirst(headers)) {
      EntryCodec.slots(each.getValue().getMove().getSlotsList()).stream()
          .filter(slot -> sources[slot] == null)
          .forEach(slot -> sources[slot] = each.getKey());
    }
    SlotSet missing = assigned.where(slot -> sources[slot] == null);
    if (!missing.isEmpty()) {
      throw new InconsistentCutException("no shard has slots " + missing);
    }
    SortedMap<ShardId, SlotSet> chosen = new TreeMap<>();
    for (ShardId shard : headers.keySet()) {
      chosen.put(shard, SlotSet.ALL.where(slot -> shard.equals(sources[slot])));
    }
    return chosen;
  }

  private static List<Map.Entry<ShardId, ShardHead>> frozenLatestFirst(
      Map<ShardId, ShardHead> headers) {
    return headers.entrySet().stream()
        .filter(each -> each.getValue().getMove().getPhase() == MoveState.Phase.PHASE_FROZEN)
        .sorted(Comparator.comparingLong(each -> -each.getValue().getMove().getNumber()))
        .toList();
  }
}
