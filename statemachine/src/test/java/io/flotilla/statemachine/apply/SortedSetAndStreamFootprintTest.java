package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Budgets are charged by dataset size, so a replica restored from a snapshot must count exactly the
 * same bytes as one that applied the log.
 */
final class SortedSetAndStreamFootprintTest {
  private final Random random = new Random(TestSeed.get());
  private final BudgetedShard shard = BudgetedShard.atLevel(3);
  private int lastId;

  @Test
  void sortedSetFootprintSurvivesRestoreAndCopy() {
    for (int step = 1; step <= 3000; step++) {
      shard.run(sortedSetWrite());
      if (step % 50 == 0) {
        assertSameAfterRestoreAndCopy();
      }
    }
  }

  @Test
  void streamFootprintSurvivesRestoreAndCopy() {
    for (int step = 1; step <= 6000; step++) {
      shard.run(streamWrite());
      if (step % 100 == 0) {
        assertSameAfterRestoreAndCopy();
      }
    }
  }

  /** A script may store the reply of XINFO. */
  @Test
  void xinfoOfLongStreamIsUnchangedByRestore() {
    String value = "v".repeat(5000); // one block each
    for (int id = 1; id <= 1100; id++) {
      shard.run("XADD a " + id + " f " + value);
    }
    shard.run("XTRIM a MAXLEN 600");
    String nodes = "EVAL return(redis.call('XINFO','STREAM','a')[6]) 1 a";

    assertThat(BudgetedShard.restoredFrom(shard.snapshot()).run(nodes)).isEqualTo(shard.run(nodes));
  }

  @Test
  void encodingChangeAloneIsCounted() {
    shard.run("ZADD a 1 m");
    shard.run("ZADD a XX " + tokens(200, i -> "1 absent" + i));

    assertSameAfterRestoreAndCopy();
  }

  @Test
  void groupAndConsumerNamesAreCounted() {
    long before = shard.machine.bytes();
    String name = "n".repeat(100_000);
    shard.run("XGROUP CREATE a " + name + " $ MKSTREAM");
    shard.run("XGROUP CREATECONSUMER a " + name + " " + name);

    assertThat(shard.machine.bytes() - before).isGreaterThan(200_000);
  }

  private void assertSameAfterRestoreAndCopy() {
    long bytes = shard.machine.bytes();
    BudgetedShard restored = BudgetedShard.restoredFrom(shard.snapshot());
    assertThat(restored.machine.bytes()).isEqualTo(bytes);
    shard.run("COPY a b");
    shard.run("DEL a");
    assertThat(shard.machine.bytes()).isEqualTo(bytes);
    shard.run("RENAME b a");
  }

  private String sortedSetWrite() {
    int rank = random.nextInt(200);
    return switch (random.nextInt(40)) {
      case 0 -> "ZRANGESTORE a a 0 " + rank;
      case 1 -> "ZUNIONSTORE a 2 a a WEIGHTS -0.5 0";
      case 2, 3 -> "ZREMRANGEBYRANK a " + rank + " " + (rank + random.nextInt(50));
      case 4, 5 -> "ZPOPMIN a " + random.nextInt(20);
      case 6, 7, 8 -> "ZREM a " + tokens(20, i -> member());
      case 9, 10, 11 -> "ZINCRBY a " + score() + " " + member();
      case 12 -> "ZADD a XX " + tokens(130, i -> "1 absent");
      default -> "ZADD a " + tokens(1 + random.nextInt(20), i -> score() + " " + member());
    };
  }

  private String score() {
    return switch (random.nextInt(4)) {
      case 0 -> "-0";
      case 1 -> Double.toString(random.nextDouble());
      default -> Long.toString(random.nextLong() >> random.nextInt(64));
    };
  }

  private String member() {
    int number = random.nextInt(1000);
    return number % 50 == 0 ? "x".repeat(5 * number + 1) : (number % 2 == 0 ? "m" : "") + number;
  }

  private String streamWrite() {
    String group = "g".repeat(1 + random.nextInt(4));
    String consumer = group + " " + "c".repeat(1 + random.nextInt(5));
    String ids = tokens(5, i -> Integer.toString(Math.max(1, lastId - random.nextInt(300))));
    return switch (random.nextInt(40)) {
      case 0, 1 -> "XGROUP CREATE a " + group + " 0";
      case 2 -> "XGROUP " + (random.nextInt(4) == 0 ? "DESTROY a " + group : "SETID a g 0");
      case 3 -> "XGROUP DELCONSUMER a " + consumer;
      case 4 -> "XGROUP CREATECONSUMER a " + consumer;
      case 5 -> "XTRIM a MAXLEN " + (random.nextBoolean() ? "~ " : "") + random.nextInt(2000);
      case 6, 7 -> "XDEL a " + ids;
      case 8, 9 -> "XACK a " + group + " " + ids;
      case 10, 11 -> "XCLAIM a " + consumer + " 0 " + ids + " FORCE";
      case 12 -> "XAUTOCLAIM a " + consumer + " 0 0 COUNT 30";
      case 13, 14, 15 -> "XREADGROUP GROUP " + consumer + " COUNT 40 STREAMS a a > 0";
      default -> "XADD a " + ++lastId + " f" + random.nextInt(2) + " " + member();
    };
  }
}
