package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The work of LOCK and DECIDE that does not follow from their own keys and effects. */
final class StepCostsTest {
  private static final ShardId HOME = new ShardId("5".repeat(40));
  private static final ShardId OTHER = new ShardId("6".repeat(40));
  private static final int STEPS = 1_000;

  private final PlainShard shard = new PlainShard();

  @Test
  void decideFindsAnotherShardsFlushWithoutCopyingArguments() {
    shard.raised().apply(new LogEntry.Archived(shard.nowMillis, 1, true, -1));
    byte[][] set = {Ascii.bytes("SET"), Ascii.bytes("k"), new byte[16 << 20]};
    List<Operation.Event> events =
        List.of(new Operation.Event(NotificationClass.GENERIC, "copy_to"));
    BatchItem decide = decide(new Operation.Call(0, 0, false, set, events), call(3, "FLUSHDB"));
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    long before = threads.getCurrentThreadAllocatedBytes();
    Reply reply = shard.batchOnLeader(decide)[0];
    long allocated = threads.getCurrentThreadAllocatedBytes() - before;

    assertThat(reply).isEqualTo(Reply.OK);
    assertThat(allocated).isLessThan(8 << 20);
    assertThat(shard.machine.archiveState().getFlushesList())
        .singleElement()
        .satisfies(flush -> assertThat(flush.getDatabase()).isEqualTo(3));
  }

  @ParameterizedTest
  @CsvSource({"5, false", "6, true"})
  void decideIsChargedForTheArgumentsThatItSkips(int level, boolean charged) {
    shard.apply(new LogEntry.Raise(shard.nowMillis, level));
    shard.apply(new LogEntry.Archived(shard.nowMillis, 1, true, -1));

    assertThat(exhaustsBudget(decide(call(0, "DEL" + " k".repeat(STEPS))))).isEqualTo(charged);
  }

  @ParameterizedTest
  @CsvSource({"5, false", "6, true"})
  void databaseLockIsChargedForTheOtherHolders(int level, boolean charged) {
    shard.apply(new LogEntry.Raise(shard.nowMillis, level));
    for (int i = 1; i <= STEPS; i++) {
      shard.batch(step(lock(i, List.of(key(0, "k" + i)), 0)));
    }

    assertThat(exhaustsBudget(step(lock(STEPS + 1, List.of(), 1 << 2)))).isEqualTo(charged);
  }

  @Test
  void databaseLockDoesNotReadTheKeysOfOtherHolders() {
    OpenTransactions locks = new OpenTransactions();
    locks.lock(id(1), 0, Map.of(), List.of(key(0, "a")), 0);
    OpenTransactions.Holder holder = locks.lock(id(1), 0, Map.of(), List.of(key(2, "b")), 0);
    holder.keys.clear();

    assertThat(locks.conflict(lock(2, List.of(), 1))).isSameAs(holder);
    assertThat(locks.conflict(lock(2, List.of(), 1 << 1))).isNull();
    assertThat(locks.conflict(lock(2, List.of(), 1 << 2))).isSameAs(holder);
  }

  private boolean exhaustsBudget(BatchItem item) {
    long plenty = BudgetedShard.PLENTY;
    shard.budget = new EntryBudget(plenty, plenty, plenty, STEPS);
    return shard.batch(item, shard.forwarded(1, "SET next 1"))[1] instanceof Reply.Deferred;
  }

  /** Takes a lock, and returns the DECIDE that commits these calls of another shard. */
  private BatchItem decide(Operation.Call... calls) {
    shard.batch(step(lock(1, List.of(key(0, "own")), 0)));
    return step(
        new TransactionStep.Decide(
            id(1), Effects.NONE, new TreeMap<>(Map.of(OTHER, Effects.at(1, List.of(calls))))));
  }

  private BatchItem step(TransactionStep step) {
    return shard.forwarded(0, new BatchItem.Single(StepCodec.encode(step)));
  }

  private TransactionStep.Lock lock(int attempt, List<DatabaseKey> keys, int databases) {
    return new TransactionStep.Lock(
        id(attempt), keys, List.of(), databases, false, false, true, false);
  }

  private TransactionId id(int attempt) {
    return new TransactionId(HOME, shard.sender, attempt);
  }

  private static Operation.Call call(int database, String line) {
    return new Operation.Call(database, 0, false, Notation.arguments(line), null);
  }

  private static DatabaseKey key(int database, String name) {
    return new DatabaseKey(database, Ascii.bytes(name));
  }
}
