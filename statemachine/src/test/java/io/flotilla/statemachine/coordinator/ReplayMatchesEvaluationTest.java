package io.flotilla.statemachine.coordinator;

import static io.flotilla.statemachine.transactions.TransactionStep.Kind.COMMIT;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A committed write does what its reply said. The keys a and b are on different shards. */
final class ReplayMatchesEvaluationTest {
  private static final long MAX_STEPS = 1_000_000;

  private final SimulatedCluster cluster = new SimulatedCluster();
  private final SimulatedShard shard = cluster.ownerOf("b");

  @AfterEach
  void stopClients() {
    cluster.close();
  }

  private static BatchItem transaction(String... lines) {
    return new BatchItem.Transaction(List.of(), Stream.of(lines).map(Notation::arguments).toList());
  }

  private Reply run(byte[]... argv) {
    return shard.run(0, new BatchItem.Single(argv));
  }

  private void assertExceedsMaxSteps(String line) {
    shard.apply(new LogEntry.Settle(0, 1, Map.of("command-max-steps", Long.toString(MAX_STEPS))));
    assertThat(cluster.run(transaction("SET a 1", line)))
        .isEqualTo(RedisErrors.execAbort(Meter.tooMuchWork(MAX_STEPS)));
    assertThat(cluster.ownerOf("a").run("EXISTS a")).isEqualTo(Reply.ZERO);
  }

  @Test
  void writeThatDeclinesToStartFailsTheRequest() {
    byte[] value = new byte[5 << 20];
    new Random(1).nextBytes(value);
    run(Ascii.bytes("SET"), Ascii.bytes("b"), value);
    run(Ascii.bytes("SET"), Ascii.bytes("b"), ((Reply.Bulk) shard.run("DUMP b")).bytes());
    assertExceedsMaxSteps("RESTORE b 0 \"\" STAGED");
    assertThat(shard.run("STRLEN b")).isNotEqualTo(Reply.integer(value.length));
  }

  @Test
  void writeThatStopsAtTheLimitFailsTheRequest() {
    shard.run("CF.RESERVE b 4096 EXPANSION 1 MAXITERATIONS 1");
    shard.run(
        "CF.INSERT b ITEMS"
            + IntStream.range(0, 110_000).mapToObj(i -> " " + i).collect(Collectors.joining()));
    assertExceedsMaxSteps("CF.COMPACT b");
  }

  @Test
  @Tag("slow")
  void paddingOfEarlierWritesDoesNotRejectReplay() {
    String script =
        "for i=1,65 do redis.call('DEL',KEYS[2]) redis.call('SETRANGE',KEYS[2],2^23,'x') end"
            + " return redis.call('STRLEN',KEYS[2])";
    Reply length =
        cluster.run(new BatchItem.Single(Notation.arguments("EVAL \"" + script + "\" 2 a b")));
    assertThat(length).isEqualTo(Reply.integer((1 << 23) + 1));
    assertThat(shard.run("STRLEN b")).isEqualTo(length);
  }

  @ParameterizedTest
  @CsvSource({
    "SADD b, SPOP b 700",
    "SADD b, SPOP b",
    "CF.INSERT b CAPACITY 2048 ITEMS, CF.INSERT b ITEMS p q r s t u v w x y z",
    "TOPK.ADD b, TOPK.INCRBY b x 20 y 20 z 20"
  })
  void randomWriteHasOneResultInEvaluationReplayAndSlotMove(String fill, String write) {
    shard.run(fill.startsWith("TOPK") ? "TOPK.RESERVE b 3 4 2 0.9" : "DEL b");
    shard.run(fill + IntStream.range(0, 2000).mapToObj(i -> " " + i).collect(Collectors.joining()));
    BooleanSupplier move = cluster.beginMove("b", cluster.ownerOf("c"));

    Reply replies = cluster.run(transaction("SET a 1", write, "DUMP b"));

    String evaluated = Notation.inline(((Reply.Array) replies).elements().getLast());
    assertThat(Notation.inline(shard.run("DUMP b"))).isEqualTo(evaluated);
    assertThat(move.getAsBoolean()).isTrue();
    assertThat(Notation.inline(cluster.ownerOf("c").run("DUMP b"))).isEqualTo(evaluated);
  }

  @ParameterizedTest
  @ValueSource(strings = {"CMS.MERGE b 9 x", "TDIGEST.MERGE b 9 x"})
  void malformedCommandDoesNotExpireLockedKey(String line) {
    shard.run("SET b 10 PX 100");
    cluster.start(Kind.ORDINARY, List.of(), transaction("INCR a", "INCR b", "PERSIST b"));
    cluster.deliverUnless(message -> message.kind() == COMMIT);
    shard.nowMillis += 1000;
    shard.run(line);
    cluster.deliverAll();
    assertThat(shard.run("INCR b")).isEqualTo(Reply.integer(12));
  }
}
