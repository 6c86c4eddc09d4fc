package io.flotilla.statemachine.commands;

import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestSeed;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Budgets are charged by the size of the dataset, so it must not depend on a replica's history. */
class FootprintTest {
  private final BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.ENTRY_BUDGET);

  @Test
  void encodingOnlyChangeUpdatesSetFootprint() {
    shard.run("SADD k 1");
    shard.run("SADD k " + tokens(600, i -> "1"));
    assertSameAfterRestoreAndCopy("SADD");
  }

  @Test
  void fieldTtlFootprintIgnoresHistory() {
    shard.run("HSET k " + tokens(200, i -> i + " v"));
    shard.run("HEXPIRE k 100 FIELDS 200 " + tokens(200, i -> "" + i));
    shard.run("HPERSIST k FIELDS 190 " + tokens(190, i -> "" + i));
    assertSameAfterRestoreAndCopy("HPERSIST");
  }

  @Test
  void footprintAfterRandomWritesMatchesRestoreAndCopy() {
    Random random = new Random(TestSeed.get());
    for (int round = 0; round < 40; round++) {
      shard.run("DEL k");
      int shape = random.nextInt(4);
      for (int i = 0; i < 10; i++) {
        String line = write(random, round % 4, shape);
        shard.run(line);
        assertSameAfterRestoreAndCopy(line.split(" ", 2)[0] + " in round " + round);
      }
    }
  }

  @Test
  void memoryUsageEqualsTheCountedSizeFromLevelFour() {
    BudgetedShard packed = BudgetedShard.atLevel(FeatureLevel.PACKED_SIZES);
    long emptyBytes = packed.machine.bytes();
    Random random = new Random(TestSeed.get());
    for (int round = 0; round < 100; round++) {
      packed.run(write(random, round % 4, random.nextInt(4)));
      long bytes = packed.machine.bytes() - emptyBytes;
      assertThat(packed.run("MEMORY USAGE k"))
          .isEqualTo(bytes == 0 ? Reply.NIL : Reply.integer(bytes));
      packed.run("DEL k");
    }
    shard.run("SET k v");
    assertThat(shard.run("MEMORY USAGE k")).as("at level 3").isEqualTo(Reply.integer(88));
  }

  private static String write(Random random, int type, int shape) {
    int count = 1 + random.nextInt(random.nextBoolean() ? 5 : 700);
    String one = element(random, shape);
    String many = tokens(count, i -> element(random, shape));
    String[] choices =
        switch (type) {
          case 0 ->
              new String[] {
                "SET k " + one,
                "APPEND k " + one,
                "SETBIT k " + 99 * count + " 1",
                "PFADD k " + many
              };
          case 1 ->
              new String[] {
                "RPUSH k " + many,
                "LPUSH k " + many,
                "LPOP k " + count,
                "LREM k " + (count - 3) + " " + one,
                "LSET k " + count + " " + one,
                "LTRIM k 1 -" + count
              };
          case 2 ->
              new String[] {"SADD k " + many, "SADD k " + one, "SREM k " + many, "SPOP k " + count};
          default ->
              new String[] {
                "HSET k " + many + " " + many,
                "HDEL k " + many,
                "HEXPIRE k 100 FIELDS " + count + " " + many,
                "HPERSIST k FIELDS " + count + " " + many
              };
        };
    return choices[random.nextInt(choices.length)];
  }

  private static String element(Random random, int shape) {
    int number = random.nextInt(300);
    return switch (shape) {
      case 0 -> "" + number;
      case 1 -> "" + (number % 50 == 0 ? (long) number << 40 : number);
      case 2 -> "e" + number;
      default -> "e".repeat(number % 40 == 0 ? 3000 : 1) + number;
    };
  }

  private void assertSameAfterRestoreAndCopy(String after) {
    long bytes = shard.machine.bytes();
    BudgetedShard restored = BudgetedShard.restoredFrom(shard.snapshot());
    assertThat(restored.machine.bytes()).as("restored after " + after).isEqualTo(bytes);
    // A script can store this number.
    assertThat(restored.run("MEMORY USAGE k"))
        .as("MEMORY USAGE after " + after)
        .isEqualTo(shard.run("MEMORY USAGE k"));
    shard.run("COPY k c");
    shard.run("UNLINK k");
    assertThat(shard.machine.bytes()).as("copied after " + after).isEqualTo(bytes);
    shard.run("RENAME c k");
  }
}
