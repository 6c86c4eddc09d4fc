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
 * The groups' logs, cut and joined so that each slot's commands stand in one: slots that have gone
 * the same way get a log of their own, of the stretches in which a group served them. What stands
 * elsewhere must have been refused. Copies are not read, so whatever a move loses or adds shows
 * against the model.
 */
final class SlotLogs {
  private static final int SLOTS = 16_384;

  private final Map<String, List<Entry>> groups;
  private final NavigableMap<Long, Migration> migrations = new TreeMap<>();

  /** A migration as one group's log has it: from its freeze or opening to its end. */
  private static final class Side {
    String group = "";
    long begun;
    long ended = Long.MAX_VALUE;
  }

  private static final class Migration {
    final Side source = new Side();
    final Side destination = new Side();
    final BitSet frozen = new BitSet();
    boolean committed;
  }

  SlotLogs(Map<String, List<Entry>> groups) {
    this.groups = groups;
    groups.forEach(this::findSteps);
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
            .forEach(side -> side.ended = Math.min(side.ended, entry.index()));
      } else if (step.getNumber() > newest) {
        Side side = step.hasOpen() ? migration.destination : migration.source;
        side.group = group;
        side.begun = entry.index();
        step.getFreeze()
            .getSlotsList()
            .forEach(range -> migration.frozen.set(range.getFirst(), range.getLast() + 1));
      }
      newest = Math.max(newest, step.getNumber());
    }
  }

  /** Whether the key's slot was ever frozen. */
  boolean wasFrozen(String key) {
    return !wayOf(SlotClient.slotOf(key)).isEmpty();
  }

  private List<Migration> wayOf(int slot) {
    return migrations.values().stream().filter(each -> each.frozen.get(slot)).toList();
  }

  /**
   * The logs by name. Where slots arrive, an entry that opens a move stands for it, with the time
   * there.
   */
  Map<String, List<Entry>> logs() {
    if (migrations.isEmpty()) {
      return groups;
    }
    Map<List<Migration>, BitSet> byWay = new HashMap<>();
    for (int slot = 0; slot < SLOTS; slot++) {
      byWay.computeIfAbsent(wayOf(slot), first -> new BitSet()).set(slot);
    }
    Map<String, List<Entry>> logs = new TreeMap<>();
    byWay.forEach((way, slots) -> {
      if (way.isEmpty()) {
        groups.keySet().forEach(group -> logs.put(group, stretch(group, 0, Long.MAX_VALUE, slots)));
      } else {
        logs.put("of slot " + slots.nextSetBit(0), along(way, slots));
      }
    });
    return logs;
  }

  private List<Entry> along(List<Migration> way, BitSet slots) {
    List<Entry> log = new ArrayList<>();
    String group = way.getFirst().source.group;
    long from = 0;
    for (Migration migration : way) {
      log.addAll(stretch(group, from, migration.source.begun, slots));
      Side next = migration.committed ? migration.destination : migration.source;
      group = next.group;
      from = next.ended;
      if (migration.committed) {
        log.add(
            new Entry(
                0,
                next.begun,
                stretch(group, from, from, slots).getLast().stampMillis(),
                List.of(),
                MoveStep.newBuilder().setOpen(MoveStep.Open.getDefaultInstance()).build()));
      }
    }
    log.addAll(stretch(group, from, Long.MAX_VALUE, slots));
    return log;
  }

  /**
   * The slots' commands between two indexes, stamped with the group's time; last, the time at the
   * end.
   */
  private List<Entry> stretch(String group, long first, long last, BitSet slots) {
    List<Entry> stretch = new ArrayList<>();
    long time = 0;
    for (Entry entry : groups.getOrDefault(group, List.of())) {
      if (entry.index() > last) {
        break;
      }
      time = Math.max(time, entry.stampMillis());
      List<Item> items =
          entry.index() < first
              ? List.of()
              : entry.items().stream()
                  .filter(item ->
                      slots.get(SlotClient.slotOf(Script.keyOf(item.commands().getFirst()))))
                  .toList();
      if (!items.isEmpty()) {
        stretch.add(new Entry(entry.term(), entry.index(), time, items));
      }
    }
    stretch.add(new Entry(0, last, time, List.of()));
    return stretch;
  }
}
