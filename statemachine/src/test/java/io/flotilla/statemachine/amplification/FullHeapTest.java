package io.flotilla.statemachine.amplification;

import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Scale;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Checks that the commands which a node admits on a full heap cannot fill it further. */
final class FullHeapTest {
  private static final Scale SCALE = new Scale(2 << 10, 200, 20, 4, 0);
  private static final EntryBudget FULL = new EntryBudget(0, 1 << 20, PLENTY, PLENTY);
  private static final int SCRIPT_BYTES = 100_000;

  private final BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.NEWEST);

  @Test
  void noCommandAddsData() {
    assertThat(growingCommands(FeatureLevel.NEWEST)).isEmpty();
  }

  @Test
  void earlierLevelReplaysAsItRan() {
    assertThat(growingCommands(FeatureLevel.CHECKED_GROWTH - 1))
        .extracting(each -> each.split(" ", 2)[0])
        .contains("EXPIRE", "GETEX", "SMOVE", "RENAME");
  }

  private static List<String> growingCommands(int level) {
    List<String> growing = new ArrayList<>();
    List<Case> cases =
        CaseGenerator.shardCases(SCALE).stream()
            .filter(each -> MeasuredReplica.commandOf(each.command()).writes())
            .filter(each -> !MeasuredReplica.commandOf(each.command()).has(CommandFlag.DENYOOM))
            .toList();
    for (Case each : cases) {
      BudgetedShard fresh = BudgetedShard.atLevel(level);
      each.datasets().stream()
          .flatMap(dataset -> dataset.commands(SCALE).stream())
          .forEach(command -> fresh.run(EntryBudget.UNLIMITED, argv(command)));
      each.prelude().forEach(command -> fresh.run(EntryBudget.UNLIMITED, argv(command)));
      long before = fresh.machine.bytes();
      fresh.run(FULL, argv(each.command()));
      if (fresh.machine.bytes() > before) {
        growing.add(each + " adds " + (fresh.machine.bytes() - before) + " bytes");
      }
    }
    assertThat(cases).hasSizeGreaterThan(100);
    return growing;
  }

  private static byte[][] argv(List<String> command) {
    return command.stream().map(Ascii::bytes).toArray(byte[][]::new);
  }

  @Test
  void commandsThatAddNothingStillRun() {
    shard.run(EntryBudget.UNLIMITED, "SET kept v EX 100", "SET {k}long v");
    assertThat(shard.run(FULL, "EXPIRE kept 200", "RENAME {k}long {k}s", "EXPIRE {k}s -1"))
        .containsExactly(Reply.ONE, Reply.OK, Reply.ONE);
  }

  @Test
  void transactionThatUsesUpTheHeapStillSetsItsTtl() {
    for (int freeBytes = 0; freeBytes < 300; freeBytes++) {
      String key = "{k}" + freeBytes;
      shard.run("SET {k}other v");
      shard.transaction(
          new EntryBudget(freeBytes, PLENTY, PLENTY, PLENTY),
          List.of("INCR " + key, "EXPIRE " + key + " 60"));
      assertThat(shard.run("TTL " + key)).isIn(Reply.integer(-2), Reply.integer(60));
    }
    assertThat(shard.run("TTL {k}299")).isEqualTo(Reply.integer(60));
  }

  @Test
  void largeValueCanGetALongerName() {
    shard.run(EntryBudget.UNLIMITED, "SETRANGE {k}a 100000 v");
    assertThat(shard.run(FULL, "RENAME {k}a {k}" + "b".repeat(100))).containsExactly(Reply.OK);
  }

  @Test
  void scriptCacheFollowsTheBudgetAndKeepsTheLastLoadedScripts() {
    List<Reply> loads = IntStream.range(0, 20).mapToObj(i -> shard.run(FULL, load(i))).toList();
    IntStream.range(20, 100)
        .forEach(i -> assertThat(shard.run(FULL, eval(i))).isEqualTo(Reply.integer(i)));

    assertThat(shard.machine.scriptBytes()).isBetween(2_000_000L, 3L << 20);
    assertThat(shard.run(FULL, "SCRIPT EXISTS " + Ascii.text(((Reply.Bulk) loads.get(9)).bytes())))
        .containsExactly(Reply.array(Reply.ZERO));
    for (int i = 10; i < 20; i++) {
      String sha1 = Ascii.text(((Reply.Bulk) loads.get(i)).bytes());
      assertThat(shard.run(FULL, "EVALSHA " + sha1 + " 0")).containsExactly(Reply.integer(i));
    }
  }

  @Test
  void restoredReplicaHasTheSameCodeAfterTheLimitHasRisen() {
    IntStream.range(0, 30).forEach(i -> shard.run(EntryBudget.UNLIMITED, eval(i)));
    long before = shard.machine.scriptBytes();
    shard.run(FULL, "DBSIZE");
    shard.run("DBSIZE");

    BudgetedShard restored = BudgetedShard.restoredFrom(shard.snapshot());

    assertThat(restored.machine.scriptBytes())
        .isEqualTo(shard.machine.scriptBytes())
        .isLessThan(before);
    assertThat(restored.snapshot()).isEqualTo(shard.snapshot());
  }

  private static byte[][] load(int number) {
    return argv(List.of("SCRIPT", "LOAD", script(number)));
  }

  private static byte[][] eval(int number) {
    return argv(List.of("EVAL", script(number), "0"));
  }

  private static String script(int number) {
    return "local text = '" + "x".repeat(SCRIPT_BYTES) + "' return " + number;
  }
}
