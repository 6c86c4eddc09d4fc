package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Scripts that share a batch, or a millisecond, share neither their TIME nor random numbers. */
final class SharedBatchTest {
  private static final String TIME = " \"local t=redis.call('TIME') return t[1]*1000000+t[2]\" 0";
  private static final String LIMITER =
      "EVAL \"if redis.call('ZCARD',KEYS[1])>=10 then return 0 end local t=redis.call('TIME')"
          + " redis.call('ZADD',KEYS[1],t[1],t[1]..'.'..t[2]) return 1\" 1 window";

  private final PlainShard shard = new PlainShard().raised();

  @Test
  void rateLimiterAdmitsItsLimit() {
    assertThat(repeat(shard, LIMITER, 200)).filteredOn(Reply.ONE::equals).hasSize(10);
  }

  @Test
  void levelThreeReplaysWithOneTime() {
    assertThat(repeat(new PlainShard(), LIMITER, 200)).containsOnly(Reply.ONE);
  }

  @Test
  void timeIsConstantInATransaction() {
    assertThat(shard.exec(0, "EVAL" + TIME, "EVAL_RO" + TIME))
        .isEqualTo("[1000000000, 1000000000]");
  }

  @Test
  void timeIncreasesAfterARestoreUnderASlowerClock() throws IOException {
    repeat(shard, "EVAL" + TIME, 1500);
    shard.restore(shard.snapshot());
    shard.nowMillis -= 5000;

    assertThat(shard.run(0, "EVAL" + TIME)).isEqualTo("1000001500");
  }

  @Test
  void readsGetIncreasingTimesWithoutChangingTheState() {
    shard.run(0, "EVAL" + TIME);
    byte[] before = shard.snapshot();

    assertThat(shard.read(0, "EVAL_RO" + TIME)).isEqualTo(Reply.integer(1_000_000_001));
    shard.reads.leaderMicros(1_000_000_400);
    assertThat(shard.read(0, "EVAL_RO" + TIME)).isEqualTo(Reply.integer(1_000_000_400));
    assertThat(shard.read(0, "EVAL_RO" + TIME)).isEqualTo(Reply.integer(1_000_000_401));
    assertThat(shard.snapshot()).isEqualTo(before);
  }

  @Test
  void timeHasTheMicrosecondsOfTheEntry() {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);
    LogEntry.Batch batch =
        new LogEntry.Batch(id, shard.nowMillis, List.of(shard.forwarded(0, "EVAL" + TIME)));

    assertThat(shard.apply(batch.withMicrosOfMilli(789)))
        .containsExactly(Reply.integer(1_000_000_789));
  }

  @Test
  void randomIdentifiersDoNotRepeat() {
    String identifier = "EVAL \"return math.random(2^26)*2^26+math.random(2^26)\" 0";
    int count = 250_000;

    assertThat(Arrays.stream(repeat(shard, identifier, count)).distinct().count()).isEqualTo(count);
  }

  private static Reply[] repeat(PlainShard target, String line, int count) {
    BatchItem[] items = new BatchItem[count];
    Arrays.fill(items, new BatchItem.Single(Notation.arguments(line)));
    return target.batchOnLeader(items);
  }
}
