package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.coordinator.LargeValueCopiesTest.Kind;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Logs of feature level 6 replay with the undo record's limit, and with partial requests. */
final class LevelSixUndoTest extends ClusterScenarios {
  private static final String OTHER_SHARD = "EVAL \"return redis.call('GET', 'a')\" 1 b";

  private final SimulatedShard shard = cluster.ownerOf("b");

  LevelSixUndoTest() {
    super(6);
  }

  @Test
  void expiredFieldsCountAgainstTheMemoryForUndoing() {
    shard.run(Kind.HASH.build);
    shard.nowMillis += 2_000_000;
    shard.budget = new EntryBudget(1 << 30, 1 << 30, 500_000, 1 << 30);

    assertThat(shown(shard.runAfterCoordinator(transaction("HSET b f 1", OTHER_SHARD))))
        .contains("Pass that key in KEYS");
  }

  @Test
  void onlyChangesToALargeValueCountAgainstTheMemoryForUndoing() {
    shard.run(Kind.LIST.build);
    shard.budget = new EntryBudget(1 << 30, 1 << 30, 2 << 20, 1 << 30);
    String work = "for i = 1, 20000 do redis.call('LLEN', 'b') redis.call('INCR', '{b}n') end ";
    String script = work + "redis.call('LPOP', 'b') " + work + "return redis.call('INCR', 'a')";

    assertThat(shard.run(0, transaction("EVAL \"" + script + "\" 1 b")))
        .isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
    assertThat(shown(shard.read("LLEN b"))).isEqualTo("6000");
  }

  @Test
  void changesToARenamedValueCountAgainstTheMemoryForUndoing() {
    shard.run(Kind.LIST.build);
    shard.budget = new EntryBudget(1 << 30, 1 << 30, 2 << 20, 1 << 30);
    String rewrite = "EVAL \"for i = 0, 5999 do redis.call('LSET', '{b}2', i, i) end\" 1 b";

    assertThat(shown(shard.runAfterCoordinator(transaction("RENAME b {b}2", rewrite, OTHER_SHARD))))
        .contains("Pass that key in KEYS");
  }

  @Test
  void refillingTheMemoryOfADeletedValueCountsAgainstTheMemoryForUndoing() {
    shard.run(Kind.BITMAP.build);
    shard.budget = new EntryBudget(1 << 30, 1 << 30, 2 << 20, 1 << 30);

    assertThat(shard.run(0, transaction("DEL b", OTHER_SHARD)))
        .isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
    assertThat(
            shown(
                shard.runAfterCoordinator(
                    transaction("DEL b", "SETBIT {b}2 288000000 1", OTHER_SHARD))))
        .contains("Pass that key in KEYS");
  }

  @ParameterizedTest
  @CsvSource({"remove, true", "SELECT, false", "move, false", "copy, false", "flushall, false"})
  void aFlushStaysOnItsShardUnlessTheScriptMayLeaveTheDatabase(String argument, boolean stays) {
    assertThat(
            ownerOfDatabase(2)
                .run(2, single("EVAL \"return redis.call('FLUSHDB')\" 0 " + argument)))
        .isEqualTo(stays ? Reply.OK : Reply.NoReply.NEEDS_COORDINATOR);
  }

  @Test
  void onlyTheCalledLibraryDecidesWhereAFlushRuns() {
    SimulatedShard owner = ownerOfDatabase(2);
    owner.apply(
        new LogEntry.Libraries(
            0, 1, List.of(library("f", ""), library("g", "select"), library("h", "swapdb"))));
    assertThat(owner.run(2, single("FCALL f 0"))).isEqualTo(Reply.OK);
    assertThat(owner.run(2, single("FCALL g 0"))).isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
  }

  @Test
  void scriptInANumberedDatabaseOutgrowsItsUndoRecord() {
    String script = "EVAL \"for i = 1, 1000 do redis.call('SET', i, i) end return 1\" 0";
    SimulatedShard owner = cluster.shard(cluster.owner(Databases.anchorSlot(1)));
    owner.budget = new EntryBudget(1 << 30, 1 << 30, 100_000, 1 << 30);
    assertThat(owner.run(1, single(script))).isEqualTo(Reply.ONE);
  }

  @Test
  void aScriptKeepsItsSwapWhenItReachesAnotherShard() {
    assertThat(
            shown(
                cluster.route(
                    single("EVAL \"redis.call('SWAPDB', 2, 4) redis.call('INCR', 'a')\" 0"))))
        .contains("Send SWAPDB separately");
  }

  @Test
  void aTransactionGoesOnAfterACommandHasExceededALimit() {
    shard.run("SET b 1");
    shard.budget = new EntryBudget(1 << 30, 1000, 1 << 30, 1 << 30);
    assertThat(shown(shard.run(0, transaction("SETRANGE {b}2 9999 x", "DEL b"))))
        .matches("-OOM .* 1");
  }

  private static ByteString library(String name, String comment) {
    return ByteString.copyFromUtf8(
        "#!lua name=%s\nredis.register_function('%s', function() return redis.call('FLUSHDB') end) -- %s"
            .formatted(name, name, comment));
  }

  private SimulatedShard ownerOfDatabase(int database) {
    return cluster.shard(cluster.owner(Databases.anchorSlot(database)));
  }
}
