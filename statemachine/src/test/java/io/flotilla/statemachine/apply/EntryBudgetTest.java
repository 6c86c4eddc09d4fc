package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** One entry must not be able to fill the heap of every replica or stall a shard. */
final class EntryBudgetTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final BatchId ID = new BatchId(new NodeId("a".repeat(40)), 1, 1);
  private static final EntryBudget SMALL = new EntryBudget(1_000_000, 80_000, 80_000, 100_000);
  private static final String LARGE = "x".repeat(30_000);

  private final ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});
  private EntryResult last = EntryResult.NONE;
  private final List<Effect> effects = new ArrayList<>();

  private void initialize(int level) {
    machine.effects().setListener(effects::add);
    apply(new LogEntry.Genesis(0, new SipHash(1, 2)));
    apply(new LogEntry.Raise(0, level));
    apply(new LogEntry.Own(0, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
  }

  private List<Reply> apply(LogEntry entry) {
    last = machine.apply(1, machine.appliedIndex() + 1, entry, BatchItemListener.UNTIMED);
    Reply[] replies = last.replies();
    machine.effects().release();
    return Arrays.asList(replies);
  }

  /** Applies the batch as a follower reads it from the log. */
  private List<Reply> run(@Nullable EntryBudget budget, BatchItem... items) {
    LogEntry batch = new LogEntry.Batch(ID, 0, List.of(items), budget);
    return apply(EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(batch))));
  }

  private static byte[][] argv(String line) {
    return Stream.of(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private static BatchItem single(String line) {
    return new BatchItem.Single(argv(line));
  }

  private static BatchItem transaction(String... lines) {
    return new BatchItem.Transaction(
        List.of(), Stream.of(lines).map(EntryBudgetTest::argv).toList());
  }

  private static BatchItem read(String line) {
    return new BatchItem.LocalRead(requireNonNull(TABLE.find(argv(line))), argv(line));
  }

  private static List<String> kinds(List<? extends Reply> replies) {
    return replies.stream()
        .map(each -> each instanceof Reply.Error e ? e.code() : each.getClass().getSimpleName())
        .toList();
  }

  private static List<? extends Reply> elements(List<Reply> replies) {
    return ((Reply.Array) replies.getFirst()).elements();
  }

  @Test
  void oversizedCommandIsRejectedAndNextOneRuns() {
    initialize(3);

    assertThat(kinds(run(SMALL, single("SETRANGE a 90000 x"), single("INCR n"))))
        .containsExactly("OOM", "Int");
    assertThat(machine.keys()).isOne();
  }

  @Test
  void itemsAfterBudgetExhaustionAreDeferred() {
    initialize(3);

    assertThat(
            kinds(
                run(
                    SMALL,
                    single("SETRANGE a 9000 x"),
                    single("SETRANGE b 79000 x"),
                    single("INCR n"),
                    single("DEL a"))))
        .containsExactly("Int", "Int", "Deferred", "Deferred");
    assertThat(last.exhaustedAt()).isOne();
    assertThat(machine.keys()).isEqualTo(2);
  }

  @Test
  void argumentsCountOnlyAgainstFreeMemory() {
    initialize(3);
    BatchItem[] sets = new BatchItem[40];
    Arrays.setAll(sets, i -> single("SET k" + i + " " + LARGE));

    List<Reply> replies = run(SMALL, sets);

    assertThat(replies.subList(0, 33)).containsOnly(Reply.OK);
    assertThat(replies.subList(33, 40)).containsOnly(Meter.OUT_OF_MEMORY);
  }

  @Test
  void fullShardAllowsReadsAndDeletes() {
    initialize(3);
    run(SMALL, single("SET a 1"));

    assertThat(
            kinds(
                run(
                    new EntryBudget(0, 0, 80_000, 100_000),
                    single("SET b 1"),
                    transaction("DEL a", "SET b 1"),
                    transaction("GET a", "DEL a"))))
        .containsExactly("OOM", "EXECABORT", "Array");
    assertThat(machine.keys()).isZero();
  }

  @Test
  void transactionSharesOneBudget() {
    initialize(3);

    List<Reply> replies =
        run(SMALL, transaction("SETRANGE a 50000 x", "SETRANGE b 50000 x", "INCR n"));

    assertThat(kinds(elements(replies))).containsExactly("Int", "OOM", "Int");
  }

  @Test
  void budgetIsIgnoredBelowLevel3() {
    initialize(2);

    assertThat(kinds(run(SMALL, single("SETRANGE a 2000000 x"), single("INCR n"))))
        .containsExactly("Int", "Int");
  }

  @Test
  void expensiveCommandDoesNotDeferClientItUnblocks() {
    initialize(3);
    run(SMALL, single("BLPOP q 0"));

    List<Reply> replies =
        run(SMALL, transaction("SETRANGE a 70000 x", "RPUSH q job"), single("LPOP q"));

    assertThat(kinds(replies)).containsExactly("Array", "Deferred");
    assertThat(effects).singleElement().isInstanceOf(Effect.Served.class);
  }

  @Test
  void blockedClientsOverBudgetAreDeferredAndNoKeyStaysReady() {
    initialize(3);
    for (int i = 0; i < 5; i++) {
      run(SMALL, single("BLMOVE q q LEFT RIGHT 0"));
    }

    run(SMALL, single("RPUSH q " + LARGE));

    assertThat(effects)
        .extracting(effect -> effect.getClass().getSimpleName())
        .containsExactly("Served", "Deferred", "Deferred", "Deferred", "Deferred");
    assertThat(machine.hasReadyKeys()).isFalse();
  }

  @Test
  void nonDeferrableBatchReadsShareOneLimit() {
    initialize(2);
    run(null, single("RPUSH l " + LARGE));
    machine.limitBatchReads(70_000);
    BatchItem range = read("LRANGE l 0 -1");

    List<Reply> replies =
        apply(new LogEntry.Batch(ID, 0, List.of(range, range, range, read("LLEN l"))));

    assertThat(kinds(replies)).containsExactly("Array", "Array", "OOM", "Int");
  }

  @Test
  void estimateRejectsItemsOverBudget() {
    initialize(2);
    run(null, single("SETRANGE s 50000 x"), single("RPUSH l " + LARGE));
    List<BatchItem> tooCostly =
        List.of(
            single("SETRANGE a 90000 x"),
            single("SETBIT a 720000 1"),
            single("BITFIELD a SET u8 #90000 1"),
            transaction("COPY s a", "BITOP NOT b s"),
            transaction("SETRANGE a 50000 x", "COPY a b"),
            transaction("INCR n", "LRANGE l 0 -1", "LRANGE l 0 -1", "LRANGE l 0 -1"));

    assertThat(tooCostly)
        .allSatisfy(item ->
            assertThat(requireNonNull(machine.estimate(SMALL).admit(item)).text())
                .contains("OOM command not allowed"));
  }

  @Test
  void estimateAdmitsCheapCommandsOnLargeValues() {
    initialize(2);
    run(null, single("SETRANGE s 500000 x"), single("RPUSH l a " + (LARGE + " ").repeat(9).trim()));
    CostEstimate estimate = machine.estimate(SMALL);

    assertThat(estimate.admit(single("SETRANGE s 400000 x"))).isNull();
    assertThat(estimate.admit(transaction("INCR n", "LRANGE l 0 0", "STRLEN s"))).isNull();
    assertThat(estimate.isExhausted()).isFalse();
    assertThat(estimate.admit(single("SETRANGE a 50000 x"))).isNull();
    assertThat(estimate.isExhausted()).isTrue();
  }
}
