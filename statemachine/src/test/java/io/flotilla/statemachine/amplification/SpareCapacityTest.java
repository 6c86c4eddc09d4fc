package io.flotilla.statemachine.amplification;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks that a change leaves little spare capacity. No budget charges it, and one script can
 * change every key before the node looks at its heap again.
 */
final class SpareCapacityTest {
  private static final int KEYS = 100;

  private final BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.NEWEST);

  @ParameterizedTest
  @CsvSource({
    "2048, APPEND key y",
    "4096, APPEND key y",
    "4096, SETRANGE key 4096 y",
    "4096, SETBIT key 32768 1",
    "4096, BITFIELD key SET u8 32768 1",
    "32768, APPEND key y",
    "65536, APPEND key y",
    "65537, SETBIT key 0 1",
    "81920, APPEND key y",
    "131072, SETRANGE key 131072 y"
  })
  void stringGrowsByLittle(int length, String change) {
    forEachKey("SET key " + "x".repeat(length));
    long before = ReachableHeap.of(shard.machine);

    forEachKey(change);

    assertThat(ReachableHeap.of(shard.machine) - before)
        .isLessThan(KEYS * (length / 16L + length / 128 + 64));
  }

  @ParameterizedTest
  @CsvSource({
    "RPUSH key, %060d, LPOP key 45",
    "SADD key, %060d, SPOP key 45",
    "ZADD key, 1 %060d, ZREMRANGEBYRANK key 0 44"
  })
  void collectionReleasesWhatItLoses(String command, String element, String removal) {
    forEachKey(command + " " + BudgetedShard.tokens(100, element::formatted));
    long uncountedBefore = ReachableHeap.of(shard.machine) - shard.machine.bytes();

    forEachKey(removal);

    long uncounted = ReachableHeap.of(shard.machine) - shard.machine.bytes();
    assertThat(uncounted - uncountedBefore).isLessThan(shard.machine.bytes() / 8);
  }

  private void forEachKey(String line) {
    for (int i = 0; i < KEYS; i++) {
      assertThat(shard.run(line.replaceFirst("key", "{k}" + i))).isNotInstanceOf(Reply.Error.class);
    }
  }
}
