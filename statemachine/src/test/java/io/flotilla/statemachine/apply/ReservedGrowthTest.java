package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Transactions that wait after their LOCK must not all spend the memory that was free then. */
final class ReservedGrowthTest {
  private static final long FREE_BYTES = 1_000_000;
  private static final int LARGE = 300_000;

  private final PlainShard shard = new PlainShard().raised();
  private final long emptyBytes = shard.machine.bytes();

  @Test
  void committedGrowthCountsAgainstTransactionsThatLockedEarlier() {
    IntStream.rangeClosed(1, 10).forEach(this::lock);

    for (int key = 1; key <= 3; key++) {
      assertThat(evaluate(key, LARGE)).isInstanceOf(StepResult.Evaluated.class);
      log(new TransactionStep.Commit(id(key), Effects.of(List.of(write(key, LARGE)))));
    }

    assertThat(evaluate(4, LARGE)).asString().contains("OOM");
    assertThat(evaluate(5, 10)).isInstanceOf(StepResult.Evaluated.class);
    assertThat(storedBytes()).isBetween(3L * LARGE, FREE_BYTES);
  }

  @Test
  void ordinaryWritesCountUntilTheirKeysAreDeleted() {
    lock(1);
    lock(2);
    IntStream.range(0, 3).forEach(i -> shard.run(0, "SETRANGE other" + i + " " + LARGE + " x"));

    assertThat(evaluate(1, LARGE)).asString().contains("OOM");
    shard.run(0, "DEL other0");
    assertThat(evaluate(2, LARGE)).isInstanceOf(StepResult.Evaluated.class);
  }

  @Test
  void largeTransactionsShareTheGrowthOfOneEntryAndDelayNoSmallOne() {
    IntStream.rangeClosed(1, 4).forEach(this::lock);

    assertThat(evaluate(1, LARGE)).isInstanceOf(StepResult.Evaluated.class);
    assertThat(evaluate(2, LARGE)).isEqualTo(StepResult.Refusal.OVERLOADED);
    assertThat(evaluate(3, 60_000)).isInstanceOf(StepResult.Evaluated.class);

    log(new TransactionStep.Abort(id(1)));
    assertThat(evaluate(4, LARGE - 60_000)).isInstanceOf(StepResult.Evaluated.class);
  }

  @Test
  void argumentsDoNotCountAsSharedGrowth() {
    lock(1);
    lock(2);
    evaluate(1, LARGE);

    assertThat(evaluate(2, List.of(call("SET k2 " + "x".repeat(LARGE)))))
        .isInstanceOf(StepResult.Evaluated.class);
  }

  @Test
  void failedEvaluationReservesNothing() {
    lock(1);
    lock(2);

    assertThat(evaluate(1, List.of(write(1, LARGE), write(1, 9 * LARGE))))
        .asString()
        .contains("OOM");
    assertThat(evaluate(2, LARGE)).isInstanceOf(StepResult.Evaluated.class);
  }

  private long storedBytes() {
    return shard.machine.bytes() - emptyBytes;
  }

  private void lock(int key) {
    List<DatabaseKey> keys = List.of(new DatabaseKey(Ascii.bytes("k" + key)));
    log(new TransactionStep.Lock(id(key), keys, List.of(), false, true, false, true));
  }

  private StepResult evaluate(int key, int bytes) {
    return evaluate(key, List.of(write(key, bytes)));
  }

  private StepResult evaluate(int key, List<Operation> calls) {
    byte[][] step = StepCodec.encode(new TransactionStep.Evaluate(id(key), 1, true, 1000, calls));
    return StepResult.of(
        requireNonNull(shard.machine.read(StepCodec.UNLOGGED, step, shard.nowMillis, 0)));
  }

  private void log(TransactionStep step) {
    shard.budget =
        new EntryBudget(
            FREE_BYTES - storedBytes(), LARGE + 40_000, LARGE, EntryBudget.DEFAULT_STEPS);
    shard.batch(shard.forwarded(0, new BatchItem.Single(StepCodec.encode(step))));
  }

  private static Operation.Call write(int key, int bytes) {
    return call("SETRANGE k" + key + " " + bytes + " x");
  }

  private static Operation.Call call(String line) {
    return new Operation.Call(0, 0, true, Notation.arguments(line), null);
  }

  private static TransactionId id(int key) {
    return new TransactionId(new ShardId("1".repeat(40)), 1, key);
  }
}
