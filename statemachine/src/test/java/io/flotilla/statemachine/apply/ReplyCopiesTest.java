package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A reply whose copy would not fit in a script or at its origin is rejected before any effect. */
final class ReplyCopiesTest {
  private static final int REPLY_BYTES = 100_000;
  private static final String VALUE = "v".repeat(40_000);

  private final PlainShard shard = new PlainShard();

  ReplyCopiesTest() {
    shard.budget = new EntryBudget(1 << 30, 1 << 30, REPLY_BYTES, EntryBudget.DEFAULT_STEPS);
  }

  @Test
  void drainingTransactionKeepsTheValuesThatItCannotReturn() {
    assertThat(ReplySize.of(drainTenValues())).as("level 3").isGreaterThan(10L * VALUE.length());
    raiseLevel();

    assertThat(ReplySize.of(drainTenValues())).isBetween(3L * VALUE.length(), 4L * VALUE.length());
    assertThat(shard.read(2, "DBSIZE")).isEqualTo(Reply.integer(7));
  }

  @ParameterizedTest
  @ValueSource(strings = {"MGET k k k", "SRANDMEMBER s -3"})
  void repeatedValueCountsEachTimeOnlyIfItIsForwarded(String line) {
    shard.run(0, "SET k " + VALUE);
    shard.run(0, "SADD s " + VALUE);
    assertThat(isRejected(shard.run(0, line))).as("level 3").isFalse();
    raiseLevel();

    assertThat(isRejected(shard.run(0, line))).isTrue();
    assertThat(isRejected(shard.runAtClusterPort(line))).isFalse();
  }

  @Test
  void singleValueIsReturnedWhateverItsSize() {
    raiseLevel();
    shard.run(0, "SET k " + VALUE.repeat(5));

    assertThat(ReplySize.of(shard.batch(shard.forwarded(0, "GETDEL k"))[0]))
        .isGreaterThan(5L * VALUE.length());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "return redis.call('LPOP','l',1e6)",
        "local all=redis.call('LRANGE','l',0,-1) redis.call('DEL','l') return all"
      })
  void drainingScriptReturnsItsElementsOrLeavesThem(String script) {
    assertThat(lengthsThatAreLost(script)).as("level 3").isNotEmpty();
    raiseLevel();

    assertThat(lengthsThatAreLost(script)).isEmpty();
  }

  private List<Integer> lengthsThatAreLost(String script) {
    return IntStream.iterate(100, length -> length < 3000, length -> length + 50)
        .filter(length -> {
          shard.run(0, "DEL l");
          shard.run(0, "RPUSH l" + " item".repeat(length));
          return isRejected(shard.run(0, "EVAL \"" + script + "\" 1 l"))
              && shard.read(0, "LLEN l").equals(Reply.ZERO);
        })
        .boxed()
        .toList();
  }

  private Reply drainTenValues() {
    IntStream.range(0, 10).forEach(i -> shard.run(2, "SET " + i + " " + VALUE));
    return shard.transaction(
        2, List.of(), IntStream.range(0, 10).mapToObj(i -> "GETDEL " + i).toList());
  }

  private void raiseLevel() {
    shard.apply(new LogEntry.Raise(shard.nowMillis, FeatureLevel.REPLY_COPIES));
  }

  private static boolean isRejected(String reply) {
    return reply.startsWith("-OOM");
  }
}
