package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A shard that owns all slots and runs lines of commands in entries with a budget. */
final class BudgetedShard {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);
  private static final BatchId ID = new BatchId(new NodeId("a".repeat(40)), 1, 1);

  final ShardMachine machine = new ShardMachine(TABLE, 1, check -> {});
  final List<Effect> effects = new ArrayList<>();
  final List<String> events = new ArrayList<>();

  private BudgetedShard() {
    machine.effects().tell(effects::add);
    machine.observer((eventClass, event, key) -> events.add(event));
  }

  static BudgetedShard atLevel(int level) {
    BudgetedShard shard = new BudgetedShard();
    shard.apply(new Entry.Genesis(1, new SipHash(1, 2)));
    shard.apply(new Entry.Raise(1, level));
    shard.apply(new Entry.Own(1, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    return shard;
  }

  static BudgetedShard restoredFrom(byte[] snapshot) {
    BudgetedShard shard = new BudgetedShard();
    try {
      shard.machine.restore(new ByteArrayInputStream(snapshot));
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
    return shard;
  }

  /** So many words, separated by spaces. */
  static String words(int count, IntFunction<String> word) {
    return IntStream.range(0, count).mapToObj(word).collect(Collectors.joining(" "));
  }

  Reply run(String line) {
    return run(EntryBudget.UNLIMITED, line)[0];
  }

  Reply[] run(EntryBudget budget, String... lines) {
    List<Item> items = Stream.of(lines).<Item>map(l -> new Item.Single(Lines.argv(l))).toList();
    return apply(new Entry.Batch(ID, 1, items, budget));
  }

  void transaction(EntryBudget budget, List<String> lines) {
    Item all = new Item.Transaction(List.of(), lines.stream().map(Lines::argv).toList());
    apply(new Entry.Batch(ID, 1, List.of(all), budget));
  }

  private Reply[] apply(Entry entry) {
    Reply[] replies = machine.apply(1, machine.appliedIndex() + 1, entry);
    machine.effects().release();
    return replies;
  }

  byte[] snapshot() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    boolean more = true;
    while (more) {
      more = machine.step(Integer.MAX_VALUE);
    }
    machine.endSnapshot();
    return bytes.toByteArray();
  }
}
