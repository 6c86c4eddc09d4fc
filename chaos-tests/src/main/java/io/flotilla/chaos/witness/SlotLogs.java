package io.flotilla.chaos.witness;

import io.flotilla.chaos.ledger.SlotClient;
import io.flotilla.chaos.witness.LogRecords.Entry;
import io.flotilla.chaos.witness.LogRecords.Item;
import io.flotilla.proto.log.MoveStep;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Splits and joins the groups' logs so that all commands of a slot are in one log. Slots with the
 * same migration path get their own log, built from the ranges in which each group served them.
 * Commands outside those ranges must have been rejected. Copied data is not read, so anything that
 * a migration loses or adds shows up as a mismatch with the model.
 *
 * <p>The logs contain only those {@linkplain ForwardedItems forwarded items} that run. The keys of
 * a database other than 0 belong to its anchor slot.
 */
final class SlotLogs {
  private static final int SLOTS = 16_384;

  private final Map<String, List<Entry>> groups = new TreeMap<>();

  /** The database of each key in the logs. No workload uses a key in two databases. */
  private final Map<String, Integer> databases = new HashMap<>();

  private final NavigableMap<Long, Migration> migrations = new TreeMap<>();

  /** One group's side of a migration: the log range from its freeze or open step to its finish. */
  private static final class Side {
    String group = "";
    long startIndex;
    long endIndex = Long.MAX_VALUE;
  }

  private static final class Migration {
    final Side source = new Side();
    final Side destination = new Side();
    final BitSet frozen = new BitSet();
    boolean committed;
  }

  SlotLogs(Map<String, List<Entry>> committed) {
    committed.forEach(this::findSteps);
    committed.forEach((group, log) -> {
      log.stream()
          .flatMap(entry -> entry.items().stream())
          .filter(item -> item.database() != 0 && !item.commands().isEmpty())
          .forEach(item -> databases.put(item.firstKey(), item.database()));
      groups.put(
          group,
          ForwardedItems.deduplicate(
              log, (entry, item) -> serves(group, entry.index(), slotOf(item))));
    });
  }

  private static int slotOf(Item item) {
    return slotOf(item.firstKey(), item.database());
  }

  /** An anchor slot is the database's number with its 14 bits reversed. */
  private static int slotOf(String key, int database) {
    return database == 0
        ? SlotClient.slotOf(key)
        : Integer.reverse(database) >>> Integer.numberOfLeadingZeros(SLOTS - 1);
  }

  /** Whether a group serves a slot at this index of its log. */
  private boolean serves(String group, long index, int slot) {
    List<Migration> path = pathOf(slot);
    String owner = path.isEmpty() ? group : path.getFirst().source.group;
    long from = 0;
    for (Migration migration : path) {
      if (owner.equals(group) && from <= index && index <= migration.source.startIndex) {
        return true;
      }
      Side next = migration.committed ? migration.destination : migration.source;
      owner = next.group;
      from = next.endIndex;
    }
    return owner.equals(group) && from <= index;
  }

  private void findSteps(String group, List<Entry> log) {
    long newest = 0;
    for (Entry entry : log) {
      MoveStep step = entry.move();
      if (step.getStepCase() == MoveStep.StepCase.STEP_NOT_SET) {
        continue;
      }
      Migration migration = migrations.computeIfAbsent(step.getNumber(), first -> new Migration());
      if (step.hasFinish()) {
        migration.committed |= step.getFinish().getEpoch() != 0;
        Stream.of(migration.source, migration.destination)
            .filter(side -> side.group.equals(group))
            .forEach(side -> side.endIndex = Math.min(side.endIndex, entry.index()));
      } else if (step.getNumber() > newest) {
        Side side = step.hasOpen() ? migration.destination : migration.source;
        side.group = group;
        side.startIndex = entry.index();
        step.getFreeze()
            .getSlotsList()
            .forEach(range -> migration.frozen.set(range.getFirst(), range.getLast() + 1));
      }
      newest = Math.max(newest, step.getNumber());
    }
  }

  /** Whether the key's slot was ever frozen. */
  boolean wasFrozen(String key) {
    return !pathOf(slotOf(key, databases.getOrDefault(key, 0))).isEmpty();
  }

  private List<Migration> pathOf(int slot) {
    return migrations.values().stream().filter(each -> each.frozen.get(slot)).toList();
  }

  /**
   * Returns the logs by name. The arrival of slots in a group is represented by an open step with
   * that group's timestamp.
   */
  Map<String, List<Entry>> logs() {
    if (migrations.isEmpty()) {
      return groups;
    }
    Map<List<Migration>, BitSet> byPath = new HashMap<>();
    for (int slot = 0; slot < SLOTS; slot++) {
      byPath.computeIfAbsent(pathOf(slot), first -> new BitSet()).set(slot);
    }
    Map<String, List<Entry>> logs = new TreeMap<>();
    byPath.forEach((path, slots) -> {
      if (path.isEmpty()) {
        groups.keySet().forEach(group -> logs.put(group, slice(group, 0, Long.MAX_VALUE, slots)));
      } else {
        logs.put("of slot " + slots.nextSetBit(0), logAlong(path, slots));
      }
    });
    return logs;
  }

  private List<Entry> logAlong(List<Migration> path, BitSet slots) {
    List<Entry> log = new ArrayList<>();
    String group = path.getFirst().source.group;
    long from = 0;
    for (Migration migration : path) {
      log.addAll(slice(group, from, migration.source.startIndex, slots));
      Side next = migration.committed ? migration.destination : migration.source;
      group = next.group;
      from = next.endIndex;
      if (migration.committed) {
        log.add(
            new Entry(
                0,
                next.startIndex,
                slice(group, from, from, slots).getLast().timestampMillis(),
                List.of(),
                MoveStep.newBuilder().setOpen(MoveStep.Open.getDefaultInstance()).build()));
      }
    }
    log.addAll(slice(group, from, Long.MAX_VALUE, slots));
    return log;
  }

  /**
   * Returns the slots' commands between two indexes, with the group's timestamps, followed by an
   * empty entry with the final timestamp.
   */
  private List<Entry> slice(String group, long first, long last, BitSet slots) {
    List<Entry> slice = new ArrayList<>();
    long time = 0;
    for (Entry entry : groups.getOrDefault(group, List.of())) {
      if (entry.index() > last) {
        break;
      }
      time = Math.max(time, entry.timestampMillis());
      List<Item> items =
          entry.index() < first
              ? List.of()
              : entry.items().stream().filter(item -> slots.get(slotOf(item))).toList();
      if (!items.isEmpty()) {
        slice.add(new Entry(entry.term(), entry.index(), time, items));
      }
    }
    slice.add(new Entry(0, last, time, List.of()));
    return slice;
  }
}
