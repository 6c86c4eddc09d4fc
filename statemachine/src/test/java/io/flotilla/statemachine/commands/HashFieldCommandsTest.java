package io.flotilla.statemachine.commands;

import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;
import static io.flotilla.statemachine.apply.BudgetedShard.argv;
import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the feature level and the budget of the hash commands of Redis 7.4 and 8. */
class HashFieldCommandsTest {
  private static final String PADDING = "p".repeat(100);

  @Test
  void level2KeepsItsReplies() {
    BudgetedShard shard = BudgetedShard.atLevel(2);
    shard.run("HSET h a 1");

    for (String line :
        List.of("HGETDEL h FIELDS 1 a", "HGETEX h FIELDS 1 a", "HSETEX h FIELDS 1 a 1")) {
      assertThat(Notation.format(shard.run(line))).startsWith("-ERR unknown command");
    }
    assertThat(shard.run("HSCAN h 0 NOVALUES")).isEqualTo(Reply.error("ERR syntax error"));
    assertThat(shard.run("SCAN 0 NOVALUES")).isEqualTo(Reply.error("ERR syntax error"));
    assertThat(shard.run("HEXPIRE h 10 FIELDS 1 a NX"))
        .isEqualTo(Reply.error("ERR The `numfields` parameter must match the number of arguments"));
    assertThat(shard.run("HEXPIRE h 10 NX NX FIELDS 1 a"))
        .isEqualTo(
            Reply.error("ERR Mandatory argument FIELDS is missing or not at the right position"));
  }

  @Test
  void ttlsOverTheGrowthLimitAreRejectedWithoutEffect() {
    EntryBudget budget = new EntryBudget(PLENTY, 10_000, PLENTY, PLENTY);

    assertRejected(budget, "HGETEX h EX 100 FIELDS 200 " + tokens(200, i -> PADDING + i));
    assertRejected(budget, "HSETEX h EX 100 FIELDS 200 " + tokens(200, i -> PADDING + i + " v"));
  }

  @Test
  void oversizedReplyIsRejectedWithoutEffect() {
    EntryBudget budget = new EntryBudget(PLENTY, PLENTY, 10_000, PLENTY);
    String fields = " FIELDS 200 " + tokens(200, i -> PADDING + i);

    assertRejected(budget, "HGETDEL h" + fields);
    assertRejected(budget, "HGETEX h PXAT 1" + fields);
    assertRejected(budget, "HGETEX h EX 100" + fields);
  }

  private static void assertRejected(EntryBudget budget, String line) {
    BudgetedShard shard = filled();
    BudgetedShard untouched = filled();
    untouched.run("DBSIZE");

    assertThat(Notation.format(shard.run(budget, argv(line)))).startsWith("-OOM");

    assertThat(shard.events).isEqualTo(untouched.events);
    assertThat(shard.snapshot()).isEqualTo(untouched.snapshot());
  }

  private static BudgetedShard filled() {
    BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.REDIS_8);
    shard.run("HSET h " + tokens(200, i -> PADDING + i + " " + PADDING));
    return shard;
  }
}
