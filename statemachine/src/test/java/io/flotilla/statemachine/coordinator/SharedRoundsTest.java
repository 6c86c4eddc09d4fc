package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The steps that scripts, groups and reads of busy keys take. */
final class SharedRoundsTest extends ClusterScenarios {
  private long loggedSteps() {
    return cluster.sent.stream().filter(TransactionStep.Kind::isLogged).count();
  }

  private Coordinator.@Nullable Outcome runGroup(BatchItem... items) {
    SimulatedClient client = cluster.start(CoordinatedRequest.Kind.GROUP, List.of(), items);
    cluster.deliverAll();
    return client.outcome;
  }

  private List<String> repliesOfGroup(BatchItem... items) {
    return ((Coordinator.Outcome.Replied) requireNonNull(runGroup(items)))
        .replies().stream().map(ClusterScenarios::shown).toList();
  }

  @ParameterizedTest(name = "{0} keys, with local replicas: {1}")
  @CsvSource({"30, true", "1000, true", "1000, false"})
  void undeclaredKeysTakeNoEntriesOfTheirOwn(int keys, boolean hasReplicas) {
    if (!hasReplicas) {
      cluster.replicas = (shard, key) -> null;
    }
    run("MSET job:3 1 job:20 1");
    cluster.sent.clear();
    assertThat(
            run(
                "EVAL \"local n = 0 for i = 1, ARGV[1] do n = n + redis.call('DEL', 'job:' .. i) end return n\" 2 a b "
                    + keys))
        .isEqualTo("2");
    assertThat(loggedSteps()).isLessThanOrEqualTo(9);
  }

  @Test
  void listedKeysAreCopiedInBatches() {
    run("EVAL \"for i = 1, 3000 do redis.call('SET', 'cache:' .. i, i) end\" 0");
    cluster.replicas =
        (shard, key) -> {
          throw new AssertionError("a listed key was copied alone");
        };
    cluster.sent.clear();
    assertThat(
            run(
                "EVAL \"local n = 0 for _, key in ipairs(redis.call('KEYS', 'cache:*')) do"
                    + " n = n + redis.call('DEL', key) end return n\" 0"))
        .isEqualTo("3000");
    assertThat(cluster.sent).hasSizeLessThan(60);
  }

  @Test
  void aReplicaThatIsAlwaysWrongChangesNoResult() {
    run("SETRANGE large 20000 x");
    cluster.replicas =
        (shard, key) -> new KeyCopy(StringValue.of(Ascii.bytes("7")), Expirable.NEVER);
    assertThat(
            run("EVAL \"return redis.call('INCRBY', 'c', redis.call('STRLEN', 'large'))\" 2 a b"))
        .isEqualTo("20001");
    assertThat(
            run(
                "EVAL \"if redis.call('GET', 'none') then return string.rep('x', 2e8) end return 1\" 2 a b"))
        .as("a limit that only a wrong prediction exceeds")
        .isEqualTo("1");
  }

  @Test
  void aKeyThatChangesBeforeItIsLockedIsReadAgain() {
    SimulatedClient client =
        cluster.start("EVAL \"return redis.call('INCRBY', 'b', redis.call('GET', 'c') or 0)\" 1 b");
    cluster.deliverUnless(message -> message.request.shard().equals(cluster.ownerOf("c").id));
    cluster.ownerOf("c").run("SET c 5");
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("5");
    assertThat(run("GET b")).isEqualTo("5");
  }

  @Test
  void aGroupRunsInOrderAndEachItemKeepsItsErrors() {
    BatchItem increment = single("EVAL \"return redis.call('INCR', KEYS[1])\" 1 a");
    assertThat(
            repliesOfGroup(
                increment,
                transaction("INCR a", "LPOP a", "SET b 1"),
                single("EVAL \"redis.call('INCR', 'a') error('stop')\" 1 c"),
                single("EVALSHA " + "0".repeat(40) + " 1 a"),
                increment))
        .zipSatisfy(
            List.of("1", "2 -WRONGTYPE.* OK", "-ERR.*stop.*", "-NOSCRIPT.*", "4"),
            (reply, pattern) -> assertThat(reply).matches(pattern));
    assertThat(loggedSteps()).isEqualTo(7);
  }

  @Test
  void theScriptsOfAGroupGetDistinctTimes() {
    BatchItem time = single("EVAL \"return redis.call('TIME')\" 1 a");
    assertThat(repliesOfGroup(time, time, time)).doesNotHaveDuplicates();
  }

  @Test
  void aReadOfAKeyThatChangesAllTheTimeTakesNoLock() {
    SimulatedClient reader = cluster.start("MGET a b c");
    while (!reader.ended) {
      cluster.ownerOf("c").run("INCR c");
      cluster.deliver(cluster.inFlight.getFirst(), SimulatedCluster.Fate.DELIVERED);
    }
    assertThat(shown(reader.reply())).matches("nil nil \\d+");
    assertThat(loggedSteps()).isZero();
  }

  @Test
  void aReadOfKeysThatHaveNotJustChangedTakesOneRound() {
    run("MSET a 1 b 1 c 1");
    assertThat(evaluationsOf("MGET a b c")).isEqualTo(6);
    cluster.ownerOf("b").run("SET {b}other 1");
    assertThat(evaluationsOf("MGET a b c")).isEqualTo(3);
    for (String write : List.of("INCR b", "DEL b", "FLUSHDB")) {
      cluster.ownerOf("b").run(write);
      assertThat(evaluationsOf("MGET a b c")).as(write).isEqualTo(6);
      assertThat(evaluationsOf("MGET a b c")).isEqualTo(3);
    }
  }

  @Test
  void aReadInOneRoundSeesKeysExpireTogether() {
    exec("SET a 1 PX 100", "SET b 1 PX 100");
    cluster.ownerOf("b").nowMillis += 200;
    cluster.ownerOf("b").sweep("b");
    run("MGET {a}other {b}other");
    assertThat(run("MGET a b")).isEqualTo("nil nil");
  }

  @Test
  void predictedWritesCountTowardTheStepLimit() {
    run("RPUSH b" + " x".repeat(20_000));
    Map<String, String> settings = Map.of("command-max-steps", "20000000");
    cluster.members.forEach(shard -> shard.apply(new LogEntry.Settle(0, 1, settings)));
    cluster.sent.clear();
    assertThat(run("EVAL \"while true do redis.call('LREM', 'b', 0, 'y') end\" 2 a b"))
        .contains("command-max-steps");
    assertThat(cluster.sent.stream().limit(8))
        .filteredOn(TransactionStep.Kind.EVALUATE::equals)
        .hasSizeGreaterThan(3);
  }

  @ParameterizedTest
  @CsvSource({"30000000, 0, TOO_LARGE", "30000000, 4000, OVERLOADED", "10, 0, OVERLOADED"})
  void onlyAScriptThatSpendsItsDeadlineItselfIsNotWorthARetry(
      int loops, long millisInQueue, Shards.Failure expected) {
    cluster.elapsedMillis = millisInQueue;
    cluster.replicas =
        (shard, key) -> {
          cluster.elapsedMillis = SimulatedClient.DEADLINE_MILLIS;
          return shard.leader.transactions().copy(key);
        };
    SimulatedClient client =
        cluster.start(
            "EVAL \"for i = 1, " + loops + " do end return redis.call('INCR', 'c')\" 2 a b");
    cluster.deliverAll();
    assertThat(((Coordinator.Outcome.Failed) requireNonNull(client.outcome)).failure())
        .isEqualTo(expected);
  }

  private int evaluationsOf(String line) {
    cluster.sent.clear();
    run(line);
    return cluster.sent.size();
  }

  @Test
  void aReadInOneRoundSeesNoWriteWithoutAnEarlierOne() {
    run("MGET a b");
    SimulatedClient reader = cluster.start("MGET a b");
    cluster.deliverUnless(message -> message.request.shard().equals(cluster.ownerOf("b").id));
    cluster.ownerOf("a").run("SET a first");
    cluster.ownerOf("b").run("SET b second");
    run("EXISTS {b}other {a}other"); // Delivers the reader's messages first.
    assertThat(shown(reader.reply())).isEqualTo("first second");
  }

  @Test
  void aScriptGetsNoErrorForTheFullShardOfAnotherItem() {
    cluster.ownerOf("c").overLimit = true;
    assertThat(runGroup(single("EVAL \"return redis.call('INCR', 'a')\" 2 a b"), single("DEL a c")))
        .isInstanceOf(Coordinator.Outcome.Declined.class);
  }

  @Test
  void aGroupWaitsWholeForALockOnlyIfAllItemsNeedIt() {
    SimulatedClient holder = hold("SET c 1");
    cluster.advance(TransactionStep.Lock.LONG_HELD_MILLIS);
    SimulatedClient some =
        cluster.start(
            CoordinatedRequest.Kind.GROUP, List.of(), single("DEL c d"), single("DEL {c}own d"));
    SimulatedClient all =
        cluster.start(
            CoordinatedRequest.Kind.GROUP, List.of(), single("DEL c a"), single("DEL c b"));
    deliverUntilDecision(holder);
    assertThat(some.outcome)
        .isEqualTo(new Coordinator.Outcome.Declined(BitSet.valueOf(new long[] {1})));
    cluster.deliverAll();
    assertThat(all.reply()).isEqualTo(Reply.ONE);
  }
}
