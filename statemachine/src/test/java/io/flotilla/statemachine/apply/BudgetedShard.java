package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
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

  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final NodeId NODE = new NodeId("ab".repeat(20));
  private static final long NOW_MILLIS = 1_700_000_000_000L;

  public final ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});
  public final List<Effect> effects = new ArrayList<>();
  public final List<String> events = new ArrayList<>();

  private BudgetedShard() {
    machine.effects().setListener(effects::add);
    machine.observer((database, eventClass, event, key) -> events.add(event));
  }

  /** An empty shard that owns all slots. */
  public static BudgetedShard atLevel(int level) {
    BudgetedShard shard = new BudgetedShard();
    shard.apply(new LogEntry.Genesis(NOW_MILLIS, new SipHash(1, 2)));
    shard.apply(
        new LogEntry.Own(NOW_MILLIS, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    shard.apply(new LogEntry.Raise(NOW_MILLIS, level));
    return shard;
  }

  /** Creates a replica from a snapshot. */
  public static BudgetedShard restoredFrom(byte[] snapshot) {
    BudgetedShard shard = new BudgetedShard();
    try {
      shard.machine.restore(new ByteArrayInputStream(snapshot));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return shard;
  }

  /** Joins the tokens generated for the numbers from 0 on with spaces. */
  public static String tokens(int count, IntFunction<String> token) {
    return IntStream.range(0, count).mapToObj(token).collect(Collectors.joining(" "));
  }

  /** Splits a line into arguments. */
  public static byte[][] argv(String line) {
    return Arrays.stream(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new);
  }

  public Reply run(String line) {
    return run(EntryBudget.UNLIMITED, line)[0];
  }

  public Reply run(EntryBudget budget, byte[][] argv) {
    return batch(budget, List.of(new BatchItem.Single(argv)))[0];
  }

  /** Runs the commands in one entry. */
  public Reply[] run(EntryBudget budget, String... lines) {
    return batch(
        budget, Stream.of(lines).<BatchItem>map(l -> new BatchItem.Single(Lines.argv(l))).toList());
  }

  public void transaction(EntryBudget budget, List<String> lines) {
    List<byte[][]> commands = lines.stream().map(Lines::argv).toList();
    batch(budget, List.of(new BatchItem.Transaction(List.of(), commands)));
  }

  /** Runs a command and returns whether it exhausted the entry's budget. */
  public boolean exhausts(EntryBudget budget, String line) {
    List<BatchItem> items =
        List.of(new BatchItem.Single(argv(line)), new BatchItem.Single(argv("DBSIZE")));
    return batch(budget, items)[1] instanceof Reply.Deferred;
  }

  /** Runs a command and returns whether it was charged more than this many steps. */
  public boolean takesMoreThan(long steps, String line) {
    return exhausts(new EntryBudget(PLENTY, PLENTY, PLENTY, steps), line);
  }

  /** Returns the steps and the reply bytes charged for a command, which must not change state. */
  public List<Long> charges(String line) {
    return List.of(
        minBudget(steps -> new EntryBudget(PLENTY, PLENTY, PLENTY, steps), line),
        minBudget(bytes -> new EntryBudget(PLENTY, PLENTY, 8 * bytes, PLENTY), line));
  }

  private long minBudget(LongFunction<EntryBudget> budget, String line) {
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

  private Reply[] batch(EntryBudget budget, List<BatchItem> items) {
    BatchId id = new BatchId(NODE, 1, machine.appliedIndex() + 1);
    return apply(new LogEntry.Batch(id, NOW_MILLIS, items, budget));
  }

  private Reply[] apply(LogEntry entry) {
    Reply[] replies = machine.apply(1, machine.appliedIndex() + 1, entry);
    machine.effects().release();
    return replies;
  }
}
