package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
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

    assertThat(ReplySize.of(drainTenValues())).isBetween(2L * VALUE.length(), (long) REPLY_BYTES);
    assertThat(shard.read(2, "DBSIZE")).isEqualTo(Reply.integer(8));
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
  void singleValueIsReturnedIfItsOriginCanReceiveIt() {
    raiseLevel();
    shard.maxReplyBytes = 10 * REPLY_BYTES;
    shard.run(0, "SET k " + VALUE.repeat(5));

    assertThat(ReplySize.of(shard.batch(shard.forwarded(0, "GETDEL k"))[0]))
        .isGreaterThan(5L * VALUE.length());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "return redis.call('LPOP','l',1e6)",
        "local t={} for i=0,29 do t[i+1]=redis.call('LRANGE','l',i*100,i*100+99) end"
            + " redis.call('DEL','l') return t",
        "local all=redis.call('LRANGE','l',0,-1) redis.call('DEL','l') return all"
      })
  void drainingScriptReturnsItsElementsOrLeavesThem(String script) {
    assertThat(lengthsThatAreLost(script)).as("level 3").isNotEmpty();
    raiseLevel();

    assertThat(lengthsThatAreLost(script)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET k",
        "GETDEL k",
        "GETEX k PXAT 1",
        "GETSET k v",
        "SET k v GET",
        "HGET h f",
        "HGETDEL h FIELDS 1 f",
        "LINDEX l 0",
        "LPOP l",
        "RPOP l 5",
        "BLPOP l 0",
        "LMPOP 1 l LEFT",
        "RPOPLPUSH l other",
        "SPOP s",
        "ZPOPMIN z",
        "BZPOPMAX z 0"
      })
  void valueThatCannotBeDeliveredStaysInPlace(String line) {
    raiseLevel();
    for (String store : List.of("SET k ", "HSET h f ", "RPUSH l ", "SADD s ", "ZADD z 1 ")) {
      shard.run(0, store + VALUE.repeat(5));
    }
    List<BatchItem.Watched> keys =
        Stream.of("k", "h", "l", "s", "z").map(key -> shard.watch(0, key)).toList();
    String script = "EVAL \"return redis.call(unpack(ARGV))\" 0 " + line;

    assertThat(isRejected(shard.runAtClusterPort(script))).isTrue();
    assertThat(keys).as("after a script").allMatch(shard::isUnchanged);
    shard.budget = EntryBudget.UNLIMITED;
    assertThat(isRejected(shard.run(0, line))).as("above the origin's limit").isTrue();
    assertThat(shard.run(0, script)).startsWith("-OOM").contains(REPLY_BYTES + " bytes");
    assertThat(keys).allMatch(shard::isUnchanged);
    assertThat(isRejected(shard.runAtClusterPort(script))).isFalse();
  }

  @ParameterizedTest
  @ValueSource(ints = {REPLY_BYTES, 200_050, 10 * REPLY_BYTES})
  void largeValueDoesNotFailTheRestOfItsTransaction(int maxReplyBytes) {
    raiseLevel();
    shard.maxReplyBytes = maxReplyBytes;
    shard.run(0, "MSET x 1 y 2 big " + VALUE.repeat(5));

    var replies =
        ((Reply.Array) shard.transaction(0, List.of(), List.of("GET big", "DEL x", "GETDEL y")))
            .elements();

    assertThat(replies.stream().skip(1).map(PlainShard::shown))
        .noneMatch(ReplyCopiesTest::isRejected);
    assertThat(shard.read(0, "DBSIZE")).isEqualTo(Reply.ONE);
    assertThat(replies.getFirst() instanceof Reply.Bulk).isEqualTo(maxReplyBytes > REPLY_BYTES);
  }

  @Test
  void blockedClientKeepsTheLimitOfItsOriginInASnapshot() throws IOException {
    raiseLevel();
    assertThat(shard.run(0, "BLPOP l 0")).isEqualTo("blocked");
    shard.restore(shard.snapshot());

    shard.runAtClusterPort("RPUSH l " + VALUE.repeat(5));

    assertThat(shard.read(0, "LLEN l")).isEqualTo(Reply.ONE);
  }

  @Test
  void blockedReaderDoesNotShareEntriesAboveTheLimitOfItsOrigin() {
    raiseLevel();
    shard.budget = EntryBudget.UNLIMITED;
    shard.run(0, "XGROUP CREATE s g $ MKSTREAM");
    shard.runAtClusterPort("XREAD BLOCK 0 STREAMS s $");
    assertThat(shard.run(0, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")).isEqualTo("blocked");

    shard.runAtClusterPort("XADD s * f " + VALUE.repeat(5));

    assertThat(((Reply.Array) shard.read(0, "XPENDING s g")).elements().getFirst())
        .isEqualTo(Reply.ZERO);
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
    shard.maxReplyBytes = REPLY_BYTES;
  }

  private static boolean isRejected(String reply) {
    return reply.startsWith("-OOM");
  }
}
