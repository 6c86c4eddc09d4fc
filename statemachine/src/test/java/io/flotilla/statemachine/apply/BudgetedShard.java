package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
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
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A shard that applies each command, reads included, as an entry with a budget. */
public final class BudgetedShard {
  public static final long PLENTY = 1L << 40;

  private static final CommandTable TABLE = new CommandTable(Families.ALL);
  private static final NodeId NODE = new NodeId("ab".repeat(20));
  private static final long NOW_MILLIS = 1_700_000_000_000L;

  public final ShardMachine machine = new ShardMachine(TABLE, 1, check -> {});
  public final List<Effect> effects = new ArrayList<>();
  public final List<String> events = new ArrayList<>();

  private BudgetedShard() {
    machine.effects().tell(effects::add);
    machine.observer((eventClass, event, key) -> events.add(event));
  }

  /** An empty shard that owns all slots. */
  public static BudgetedShard atLevel(int level) {
    BudgetedShard shard = new BudgetedShard();
    shard.apply(new Entry.Genesis(NOW_MILLIS, new SipHash(1, 2)));
    shard.apply(new Entry.Own(NOW_MILLIS, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    shard.apply(new Entry.Raise(NOW_MILLIS, level));
    return shard;
  }

  /** The replica that a snapshot gives. */
  public static BudgetedShard restoredFrom(byte[] snapshot) {
    BudgetedShard shard = new BudgetedShard();
    try {
      shard.machine.restore(new ByteArrayInputStream(snapshot));
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
    return shard;
  }

  /** Words for the numbers from 0 on, separated by spaces. */
  public static String words(int count, IntFunction<String> word) {
    return IntStream.range(0, count).mapToObj(word).collect(Collectors.joining(" "));
  }

  /** The words of a line. */
  public static byte[][] argv(String line) {
    return Arrays.stream(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new);
  }

  public Reply run(String line) {
    return run(EntryBudget.UNLIMITED, line)[0];
  }

  public Reply run(EntryBudget budget, byte[][] argv) {
    return batch(budget, List.of(new Item.Single(argv)))[0];
  }

  /** Runs the commands in one entry. */
  public Reply[] run(EntryBudget budget, String... lines) {
    return batch(budget, Stream.of(lines).<Item>map(l -> new Item.Single(Lines.argv(l))).toList());
  }

  public void transaction(EntryBudget budget, List<String> lines) {
    List<byte[][]> commands = lines.stream().map(Lines::argv).toList();
    batch(budget, List.of(new Item.Transaction(List.of(), commands)));
  }

  /** Runs a command, and tells whether it has used up the entry's budget. */
  public boolean exhausts(EntryBudget budget, String line) {
    List<Item> items = List.of(new Item.Single(argv(line)), new Item.Single(argv("DBSIZE")));
    return batch(budget, items)[1] instanceof Reply.Deferred;
  }

  /** Runs a command, and tells whether it was charged more than so many steps. */
  public boolean takesMoreThan(long steps, String line) {
    return exhausts(new EntryBudget(PLENTY, PLENTY, PLENTY, steps), line);
  }

  /** The steps and the reply bytes that a command is charged; it must change nothing. */
  public List<Long> charges(String line) {
    return List.of(
        least(steps -> new EntryBudget(PLENTY, PLENTY, PLENTY, steps), line),
        least(bytes -> new EntryBudget(PLENTY, PLENTY, 8 * bytes, PLENTY), line));
  }

  private long least(LongFunction<EntryBudget> budget, String line) {
    long low = 0;
    long high = 1 << 22;
    while (low < high) {
      long middle = (low + high) / 2;
      if (exhausts(budget.apply(middle), line)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  public byte[] snapshot() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    while (machine.hasWork()) {
      machine.step(Integer.MAX_VALUE);
    }
    return bytes.toByteArray();
  }

  private Reply[] batch(EntryBudget budget, List<Item> items) {
    BatchId id = new BatchId(NODE, 1, machine.appliedIndex() + 1);
    return apply(new Entry.Batch(id, NOW_MILLIS, items, budget));
  }

  private Reply[] apply(Entry entry) {
    Reply[] replies = machine.apply(1, machine.appliedIndex() + 1, entry);
    machine.effects().release();
    return replies;
  }
}
