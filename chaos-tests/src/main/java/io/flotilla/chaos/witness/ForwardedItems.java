package io.flotilla.chaos.witness;

import io.flotilla.chaos.witness.LogRecords.Entry;
import io.flotilla.chaos.witness.LogRecords.Forwarded;
import io.flotilla.chaos.witness.LogRecords.Item;
import io.flotilla.proto.log.OpenSender;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;

/**
 * Removes the forwarded items that must not run from one group's log, without using product code.
 *
 * <p>An item runs if its sender is registered, its number is new and not below the sender's floor,
 * the previous item of its connection has run, and the group serves its slot. If the previous item
 * is missing, a later copy may still run; every other outcome is final. An item without commands
 * cancels the blocking command of a client that has disconnected, and only uses up its number.
 *
 * <p>From feature level 4, each item that starts advances the key version, even if its slot is not
 * served.
 */
final class ForwardedItems {
  private static final int ITEM_VERSIONS_LEVEL = 4;

  /** One process of a node. */
  private static final class Sender {
    final OpenSender process;

    /** Whether each number with a final outcome has run. */
    final Map<Long, Boolean> ran = new HashMap<>();

    long floor;

    Sender(OpenSender process) {
      this.process = process;
    }
  }

  private final Map<Long, Sender> senders = new HashMap<>();

  private ForwardedItems() {}

  /**
   * Returns the log with only the items that run.
   *
   * @param isServed whether the group serves an item's slot when it applies an entry
   */
  static List<Entry> deduplicate(List<Entry> log, BiPredicate<Entry, Item> isServed) {
    ForwardedItems state = new ForwardedItems();
    List<Entry> result = new ArrayList<>();
    OrderedBatches batches = new OrderedBatches();
    boolean versioned = false;
    long versionOffset = 0;
    long servesFrom = indexOfInitialSlots(log);
    for (Entry entry : log) {
      state.register(entry);
      versioned |= entry.featureLevel() >= ITEM_VERSIONS_LEVEL;
      List<Item> items = new ArrayList<>();
      for (Item item : batches.itemsThatStart(entry)) {
        Forwarded header = item.forwarded();
        boolean canRun =
            entry.index() >= servesFrom
                && (header == null || (!item.commands().isEmpty() && isServed.test(entry, item)));
        if (header == null || state.starts(header, canRun)) {
          versionOffset += versioned ? 1 : 0;
          if (canRun) {
            items.add(item.withVersionOffset(versionOffset));
          }
        }
      }
      result.add(
          new Entry(entry.term(), entry.index(), entry.timestampMillis(), items, entry.move()));
    }
    return result;
  }

  /** A new shard can log commands before it has slots. Returns 0 if a migration brings them. */
  private static long indexOfInitialSlots(List<Entry> log) {
    return log.stream()
        .takeWhile(entry -> !entry.move().hasOpen())
        .filter(Entry::assignsSlots)
        .mapToLong(Entry::index)
        .findFirst()
        .orElse(0);
  }

  private void register(Entry entry) {
    OpenSender opened = entry.opened();
    if (!opened.getNode().isEmpty()
        && senders.values().stream().noneMatch(sender -> sender.process.equals(opened))) {
      senders.values().removeIf(sender -> sender.process.getNode().equals(opened.getNode()));
      senders.put(entry.index(), new Sender(opened));
    }
  }

  private boolean starts(Forwarded header, boolean canRun) {
    Sender sender = senders.get(header.sender());
    if (sender == null) {
      return false;
    }
    sender.floor = Math.max(sender.floor, header.floor());
    long number = header.number();
    if (number < sender.floor
        || sender.ran.containsKey(number)
        || (header.previous() != 0 && !sender.ran.containsKey(header.previous()))) {
      return false;
    }
    boolean starts = header.previous() == 0 || sender.ran.getOrDefault(header.previous(), false);
    sender.ran.put(number, starts && canRun);
    return starts;
  }
}
