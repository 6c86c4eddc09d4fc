package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.List;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A plain client's script starts on one shard, and is undone there if it needs another. */
final class UndeclaredKeysTest extends ClusterScenarios {
  private static final String GET_A = "EVAL \"return redis.call('GET', 'a')\" 1 b";

  private String route(String line) {
    return shown(cluster.route(single(line)));
  }

  @Test
  void everyPoppedJobIsMarked() {
    for (int i = 0; i < 30; i++) {
      route("RPUSH todo " + i);
    }
    for (int i = 0; i < 30; i++) {
      assertThat(
              route(
                  "EVAL \"local id = redis.call('LPOP', KEYS[1]) redis.call('SET', 'job:' .. id, 1) return id\" 1 todo"))
          .isEqualTo("" + i);
      assertThat(route("GET job:" + i)).isEqualTo("1");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis.pcall('GET', 'a')",
        "select(2, pcall(redis.call, 'GET', 'a'))",
        "select(2, coroutine.resume(coroutine.create(function() return redis.call('GET', 'a') end)))"
      })
  void aScriptCannotCatchIt(String expression) {
    route("SET a banned");
    assertThat(route("EVAL \"return " + expression + "\" 1 b")).isEqualTo("banned");
    assertThat(cluster.ownerOf("b").read("EVAL_RO \"return " + expression + "\" 1 b"))
        .isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
  }

  @Test
  void aScriptThatStaysOnItsShardNeedsNoCoordinator() {
    assertThat(route("EVAL \"return redis.call('INCR', 'd')\" 1 a")).isEqualTo("1");
    assertThat(cluster.sent).isEmpty();
  }

  @Test
  void aLockedKeyOfItsOwnShardIsLeftToTheCoordinator() {
    hold("MSET d 5 b 5");
    assertThat(route("EVAL \"return {redis.call('INCR', 'a'), redis.call('INCR', 'd')}\" 1 a"))
        .isEqualTo("1 6");
  }

  @Test
  void theClusterPortKeepsItsError() {
    assertThat(shown(cluster.ownerOf("b").batch(List.of(single(GET_A)))[0]))
        .contains("non local key");
  }

  @Test
  void undoingATransactionDoesNotAbortItsOwnWatch() {
    route("SET b 1");
    SimulatedShard owner = cluster.ownerOf("b");
    List<BatchItem.Watched> watched =
        Stream.of("b", "{b}new")
            .map(key ->
                new BatchItem.Watched(
                    Ascii.bytes(key), Long.parseLong(shown(owner.read("WATCH " + key)))))
            .toList();
    BatchItem item =
        new BatchItem.Transaction(
            watched,
            Stream.of("INCR b", "INCR {b}new", "DEL {b}new", GET_A)
                .map(Notation::arguments)
                .toList());
    assertThat(owner.run(0, item)).isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
    SimulatedClient client =
        cluster.start(CoordinatedRequest.Kind.ORDINARY, List.of(owner.id, owner.id), item);
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("2 1 1 nil");
  }

  @Test
  void aSlotMoveDoesNotReplayUndoneWrites() {
    BooleanSupplier move = cluster.beginMove("b", cluster.ownerOf("c"));
    assertThat(shown(cluster.route(transaction("INCR b", GET_A)))).isEqualTo("1 nil");
    assertThat(move.getAsBoolean()).isTrue();
    assertThat(shown(cluster.ownerOf("c").read("GET b"))).isEqualTo("1");
  }

  @Test
  void scriptThatIsTooLargeToUndoRunsAtTheCoordinator() {
    route("EVAL \"for i = 1, 50000 do redis.call('ZADD', 'b', i, i) end\" 1 b");
    cluster.ownerOf("b").budget = new EntryBudget(1 << 30, 1 << 30, 1 << 20, 1 << 30);
    assertThat(
            route(
                "EVAL \"local due = redis.call('ZRANGE', 'b', 0, 999) redis.call('ZREM', 'b', unpack(due))"
                    + " return redis.call('RPUSH', 'a', unpack(due))\" 1 b"))
        .isEqualTo("1000");
    assertThat(route("ZCARD b")).isEqualTo("49000");
  }

  @Test
  void scriptThatIsTooLargeForTheCoordinatorRunsOnItsShardUnlessItHasUsedAnother() {
    cluster.ownerOf("b").budget = new EntryBudget(1 << 30, 1 << 30, 100_000, 1 << 30);
    cluster.maxCommandBytes = 10_000;
    String writes = "for i = 1, 1000 do redis.call('INCR', '{b}' .. i) end";
    assertThat(route("EVAL \"" + writes + " return redis.call('GET', '{b}1')\" 1 b"))
        .isEqualTo("1");

    SimulatedClient client =
        cluster.start(
            CoordinatedRequest.Kind.REDIRECTED,
            List.of(),
            single("EVAL \"redis.call('GET', 'a') " + writes + "\" 1 b"));
    cluster.deliverAll();
    assertThat(client.outcome).isInstanceOf(Coordinator.Outcome.Failed.class);
    assertThat(route("GET {b}1")).isEqualTo("1");
  }

  @Test
  void costlyWriteDoesNotEndThePredictions() {
    route("EVAL \"for i = 1, 10000 do redis.call('ZADD', 'b', i, i) end\" 1 b");
    assertThat(
            route(
                "EVAL \"redis.call('ZREMRANGEBYRANK', 'b', 0, 5000) for i = 1, 50 do"
                    + " redis.call('DEL', 'job:' .. redis.call('ZPOPMIN', 'b')[1]) end return 1\" 1 b"))
        .isEqualTo("1");
    assertThat(cluster.sent).filteredOn(TransactionStep.Kind::isLogged).hasSizeLessThan(10);
  }

  /** Keys expire, a digest walks them, and the follower starts from snapshots meanwhile. */
  @Test
  void undoneCommandsOfAllTypesLeaveNoTrace() {
    Random random = new Random(TestSeed.get());
    MixedWorkload workload = new MixedWorkload(random);
    SimulatedShard shard = cluster.ownerOf("b");
    SimulatedShard reference = SimulatedShard.standalone();
    Supplier<Stream<byte[][]>> commands =
        () ->
            Stream.generate(workload::command)
                .map(argv -> Stream.of(argv).map(Ascii::text).collect(Collectors.joining(" ")))
                .filter(line -> !line.startsWith("MOVE") && !line.contains(" DB "))
                .map(line -> MixedWorkload.argv(line.replace("{a}", "{b}a").replace("{c}", "{b}c")))
                .limit(20);
    for (int i = 0; i < TestScale.of(60); i++) {
      shard.beginCheck();
      shard.leader.step(random.nextInt(20_000));
      List<byte[][]> undone =
          Stream.concat(commands.get(), Stream.<byte[][]>of(Notation.arguments(GET_A))).toList();
      assertThat(shard.run(0, new BatchItem.Transaction(List.of(), undone)))
          .isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
      BatchItem kept = new BatchItem.Transaction(List.of(), commands.get().toList());
      assertThat(Notation.inline(shard.run(0, kept)))
          .isEqualTo(Notation.inline(reference.run(0, kept)));
      assertThat(shard.leader.bytes()).isEqualTo(reference.leader.bytes());
      shard.endCheck();
      shard.nowMillis += random.nextInt(60);
      reference.nowMillis = shard.nowMillis;
      if (i % 10 == 0) {
        shard.rebuildFollower();
      }
    }
    assertThat(shard.events).isEqualTo(reference.events);
  }
}
