package io.flotilla.statemachine.coordinator;

import static io.flotilla.statemachine.transactions.TransactionStep.Kind.ABORT;
import static io.flotilla.statemachine.transactions.TransactionStep.Kind.COMMIT;
import static io.flotilla.statemachine.transactions.TransactionStep.Kind.DECIDE;
import static io.flotilla.statemachine.transactions.TransactionStep.Kind.EVALUATE;
import static io.flotilla.statemachine.transactions.TransactionStep.Kind.FORGET;
import static io.flotilla.statemachine.transactions.TransactionStep.Kind.LOCK;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.MigrationFence;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Scenarios with the keys b, c and a, which are on the first, second and third shard. */
final class CoordinatorTest extends ClusterScenarios {
  private boolean needsCoordinator(String... lines) {
    BatchItem item =
        lines.length == 1 ? new BatchItem.Single(Notation.arguments(lines[0])) : transaction(lines);
    return Routing.needsCoordinator(SimulatedShard.TABLE, cluster, 0, item);
  }

  @Test
  void onlyRequestsThatMayNeedSeveralShardsAreCoordinated() {
    assertThat(needsCoordinator("MGET a b")).isTrue();
    assertThat(needsCoordinator("MGET a d")).as("two slots of one shard").isFalse();
    assertThat(needsCoordinator("EVAL x 2 a d")).as("a script, wherever its slots are").isTrue();
    assertThat(needsCoordinator("EVAL x 2 a {a}d")).isFalse();
    assertThat(needsCoordinator("MOVE a 1")).isTrue();
    assertThat(needsCoordinator("SELECT 2", "GET a", "GET b")).isFalse();
    assertThat(needsCoordinator("FLUSHALL")).isTrue();
    assertThat(needsCoordinator("DBSIZE")).isFalse();
    cluster.separatesSlots = true;
    cluster.allowsUndeclaredKeys = true;
    assertThat(needsCoordinator("MGET a d")).isTrue();
    assertThat(needsCoordinator("EVAL x 0")).isTrue();
  }

  @Test
  void independentWritesTakeThreeLogRounds() {
    assertThat(exec("INCR a", "INCR b", "MSET a 5 b 6 c 7", "MGET c b a"))
        .isEqualTo("1 1 OK 7 6 5");
    assertThat(cluster.sent).containsExactly(LOCK, LOCK, LOCK, DECIDE, COMMIT, COMMIT, FORGET);
    assertThat(cluster.hasOpenTransactions()).isFalse();
  }

  @Test
  void readsUseNoLog() {
    assertThat(run("MGET a b c")).isEqualTo("nil nil nil");
    assertThat(cluster.sent).hasSize(6).containsOnly(EVALUATE);
  }

  @Test
  void readIsRetriedAfterChangeThatKeepsTheVersion() {
    run("XGROUP CREATE b g $ MKSTREAM");
    run("XADD b 1 f v");
    SimulatedClient reader =
        cluster.start(Kind.ORDINARY, List.of(), transaction("XPENDING b g - + 9", "GET a"));
    cluster.deliver(cluster.inFlight.getFirst(), SimulatedCluster.Fate.DELIVERED);
    cluster.ownerOf("b").run("XREADGROUP GROUP g worker STREAMS b >");
    cluster.ownerOf("a").run("SET a delivered");
    cluster.deliverAll();
    assertThat(shown(reader.reply())).isEqualTo("1-0 worker 0 1 delivered");
  }

  @Test
  void keyThatExpiresWhileLockedIsWrittenAtTheTimeOfItsLock() {
    run("SET b 10 PX 100");
    SimulatedClient client =
        cluster.start(Kind.ORDINARY, List.of(), transaction("INCR a", "INCR b", "PERSIST b"));
    cluster.deliverUnless(message -> message.kind() == COMMIT);
    cluster.ownerOf("b").nowMillis += 1000;
    cluster.ownerOf("b").sweep("b");
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("1 11 1");
    assertThat(run("GET b")).isEqualTo("11");
  }

  @Test
  void movingKeyThatExpiresBetweenTheLocksOfScriptStaysExpired() {
    SimulatedShard source = cluster.ownerOf("b");
    run("SET {b}hits 50 PX 100");
    BooleanSupplier move = cluster.beginMove("b", cluster.ownerOf("c"));
    SimulatedClient client =
        cluster.start(
            "EVAL \"redis.call('INCR','{b}hits') return redis.call('EXPIRE','{b}hits',60)\" 2 a b");
    List.copyOf(cluster.inFlight)
        .forEach(lock -> cluster.deliver(lock, SimulatedCluster.Fate.DELIVERED));
    source.nowMillis += 200;
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("1");
    assertThat(run("GET {b}hits")).isEqualTo("1");

    assertThat(move.getAsBoolean()).isTrue();
    assertThat(cluster.ownerOf("b")).isNotEqualTo(source);
    assertThat(run("GET {b}hits")).isEqualTo("1");
  }

  @Test
  void scriptCannotAddUndeclaredKeyToFullShard() {
    run("SET c old");
    cluster.ownerOf("c").overLimit = true;
    assertThat(run("EVAL \"return redis.call('SET','{c}new',1)\" 2 a b")).startsWith("-OOM");
    assertThat(run("EVAL \"return redis.call('DEL','c','{c}new')\" 2 a b")).isEqualTo("1");
  }

  @Test
  void writtenKeyHasTheAccessStatisticsOfThePolicy() {
    cluster.members.forEach(
        each -> each.apply(new LogEntry.Settle(0, 1, Map.of("maxmemory-policy", "allkeys-lfu"))));
    assertThat(exec("MSET a 1 b 2", "OBJECT FREQ a", "OBJECT IDLETIME b"))
        .startsWith("OK 5 -ERR An LFU maxmemory policy is selected");
  }

  @Test
  void writtenKeyKeepsItsAccessFrequency() {
    Map<String, String> countEveryAccess =
        Map.of("maxmemory-policy", "allkeys-lfu", "lfu-log-factor", "0");
    cluster.members.forEach(each -> each.apply(new LogEntry.Settle(0, 1, countEveryAccess)));
    IntStream.range(0, 50).forEach(i -> cluster.ownerOf("a").run("INCR a"));

    assertThat(exec("INCR a", "SET b 1", "OBJECT FREQ a")).matches("51 OK 5\\d");
  }

  @Test
  void renamedKeyKeepsItsExpirationTimeAcrossSkewedClocks() {
    cluster.ownerOf("a").nowMillis += 60_000;
    run("SET a v PX 1000");
    assertThat(exec("RENAME a b", "PEXPIRETIME b", "PTTL b")).isEqualTo("OK 1700000061000 1000");
  }

  @Test
  void resolverCompletesTransactionOfKilledCoordinator() {
    SimulatedClient client = cluster.start("MSET a 1 b 2");
    cluster.deliverUnless(message -> message.kind() == COMMIT);
    client.kill();
    cluster.inFlight.clear();
    assertThat(cluster.ownerOf("b").read("GET b")).isEqualTo(Reply.DEFERRED);
    cluster.members.forEach(cluster::resolve);
    cluster.deliverAll();
    assertThat(run("MGET a b")).isEqualTo("1 2");
    assertThat(cluster.hasOpenTransactions()).isFalse();
  }

  @Test
  void fenceRejectsDecideWhoseLockArrivesAfterResolution() {
    SimulatedClient client = cluster.start("MSET a 1 b 2");
    Predicate<SimulatedCluster.Message> toHome =
        message ->
            message.from.equals(client) && message.request.shard().equals(cluster.ownerOf("a").id);
    cluster.deliverUnless(toHome);
    cluster.resolve(cluster.ownerOf("b"));
    cluster.deliverUnless(toHome);
    cluster.deliverAll();
    assertThat(client.retries).isEqualTo(1);
    assertThat(run("MGET a b")).isEqualTo("1 2");
  }

  @Test
  void lostReplyToDecideIsUnknownAndAbortsNothing() {
    SimulatedClient client = cluster.start("MSET a 1 b 2");
    cluster.deliverUnless(message -> message.kind() == DECIDE);
    cluster.deliver(cluster.inFlight.getFirst(), SimulatedCluster.Fate.REPLY_LOST);
    assertThat(client.outcome)
        .isInstanceOfSatisfying(
            Coordinator.Outcome.Failed.class,
            failed -> assertThat(failed.failure()).isEqualTo(Shards.Failure.UNKNOWN));
    assertThat(cluster.sent).doesNotContain(ABORT);
  }

  @Test
  void forgetComesAfterAllRemainingShardsIfOneWithEffectsWasRemoved() {
    SimulatedShard home = cluster.ownerOf("a");
    SimulatedShard removed = cluster.ownerOf("b");
    SimulatedShard heir = cluster.ownerOf("c");
    cluster.start("MSET a 1 b 2");
    cluster.deliverUnless(message -> message.kind() == FORGET);
    cluster.inFlight.clear();
    cluster.removed.add(removed.id);

    cluster.resolve(home);
    cluster.deliverUnless(message -> message.request.shard().equals(home.id));

    assertThat(requireNonNull(cluster.inFlight.getFirst().request.logged()).after())
        .isEqualTo(Dependencies.on(heir.id, heir.leader.appliedIndex()));
    cluster.deliverAll();
    assertThat(cluster.hasOpenTransactions()).isFalse();
  }

  @Test
  void resolverWaitsForOneSecondOfSilence() {
    TransactionId id = new TransactionId(cluster.members.getFirst().id, 1, 1);
    Resolver resolver = new Resolver();
    List<OpenTransaction> first = List.of(new OpenTransaction(id, 0, 1, false, null, 1, 9));
    List<OpenTransaction> keptAlive = List.of(new OpenTransaction(id, 0, 1, false, null, 2, 9));
    assertThat(resolver.overdue(first, 0)).isEmpty();
    assertThat(resolver.overdue(keptAlive, 900)).isEmpty();
    assertThat(resolver.overdue(keptAlive, 1899)).isEmpty();
    assertThat(resolver.overdue(keptAlive, 1900)).isEqualTo(keptAlive);
    assertThat(resolver.overdue(keptAlive, 2000)).isEmpty();
    assertThat(resolver.overdue(keptAlive, 2900)).isEqualTo(keptAlive);
  }

  @Test
  void scriptErrorCommitsEarlierWritesAndMessages() {
    assertThat(
            run(
                "EVAL \"redis.call('SET',KEYS[1],1) redis.call('PUBLISH','ch','hi') redis.call('LPUSH',KEYS[1],1)\" 2 a b"))
        .startsWith("-WRONGTYPE");
    assertThat(run("GET a")).isEqualTo("1");
    assertThat(cluster.ownerOf("a").events).containsOnlyOnce("message hi");
  }

  @Test
  void scriptIsFoundOnAnyShardAndCachedAtItsHome() {
    String sha1 =
        shown(
            cluster
                .ownerOf("c")
                .run("SCRIPT LOAD \"return redis.call('MSET',KEYS[1],1,KEYS[2],2)\""));
    assertThat(run("EVALSHA " + sha1 + " 2 a b")).isEqualTo("OK");
    assertThat(shown(cluster.ownerOf("a").read("SCRIPT EXISTS " + sha1))).isEqualTo("1");
    cluster.members.forEach(each -> each.run("SCRIPT FLUSH"));
    assertThat(run("EVALSHA " + sha1 + " 2 a b")).startsWith("-NOSCRIPT");
  }

  @Test
  void gatheredWriteCountsOnlyItsSourcesAsMisses() {
    assertThat(run("MOVE a 1")).isEqualTo("0");
    assertThat(run("RENAME a b")).startsWith("-ERR no such key");
    assertThat(misses()).isZero();
    assertThat(run("COPY a b")).isEqualTo("0");
    assertThat(misses()).isEqualTo(1);
    assertThat(run("SUNIONSTORE a b c")).isEqualTo("0");
    assertThat(misses()).isEqualTo(3);
    assertThat(run("SUNION a b")).isEmpty();
    assertThat(misses()).isEqualTo(5);
  }

  private long misses() {
    return cluster.members.stream().mapToLong(each -> each.leader.stats().keyspaceMisses()).sum();
  }

  @Test
  void functionsComeFromTheHome() {
    String library =
        "#!lua name=lib\nredis.register_function('both', function(keys) return redis.call('MSETNX', keys[1], 1, keys[2], 2) end)";
    cluster.members.forEach(each ->
        each.apply(new LogEntry.Libraries(0, 1, List.of(ByteString.copyFromUtf8(library)))));
    assertThat(exec("FCALL both 2 a b", "FCALL both 2 c b", "MGET a b c")).isEqualTo("1 0 1 2 nil");
  }

  @Test
  void scriptCallsAreAuthorized() {
    byte[][] argv = Notation.arguments("EVAL \"return redis.call('GET','c')\" 2 a b");
    assertThat(
            shown(
                cluster.run(
                    new BatchItem.Single(argv, false, Permissions.parse("app\n~a ~b +@all")))))
        .startsWith("-ERR ACL failure in script");
  }

  @Test
  void limitFailsTheWholeRequestWithoutEffect() {
    cluster.members.forEach(
        each -> each.budget = new EntryBudget(1 << 30, 1 << 20, 1 << 26, 1 << 30));
    assertThat(exec("SET a 1", "SETRANGE b 9000000 x")).startsWith("-EXECABORT").contains("OOM");
    assertThat(
            run(
                "EVAL \"redis.call('SET',KEYS[1],1) pcall(redis.call,'SETRANGE',KEYS[2],9000000,'x')\" 2 a b"))
        .startsWith("-OOM");
    assertThat(
            run("EVAL \"redis.call('SET',KEYS[1],1) local s='x' while true do s=s..s end\" 2 a b"))
        .startsWith("-OOM");
    assertThat(run("EXISTS a b")).isEqualTo("0");
    assertThat(cluster.hasOpenTransactions()).isFalse();
  }

  /** Adding 50 items copies nearly all pages of a filter of 2.7 MB. */
  @Test
  void copiedPagesOfAllButOneFilterCountTowardTheLimit() {
    for (String key : List.of("{a}1", "{a}2", "{a}3")) {
      cluster.ownerOf("a").run("BF.RESERVE " + key + " 0.01 2000000");
    }
    cluster.members.forEach(
        each -> each.budget = new EntryBudget(1 << 30, 1 << 20, 1 << 20, 1 << 30));
    String items = IntStream.range(0, 50).mapToObj(i -> " " + i).collect(Collectors.joining());

    assertThat(exec("SET b 1", "BF.MADD {a}1" + items, "BF.MADD {a}2" + items))
        .startsWith("-EXECABORT")
        .contains("temporary results");
    assertThat(exec("GET b", "BF.CARD {a}1")).isEqualTo("nil 0");
    assertThat(exec("SET b 1", "BF.MADD {a}1" + items, "BF.ADD {a}2 x", "BF.ADD {a}3 x"))
        .startsWith("OK");
  }

  @Test
  void pagesOfSketchThatIsSourceAndDestinationCountOnce() {
    String items =
        IntStream.range(0, 5000).mapToObj(i -> " " + i + " 1").collect(Collectors.joining());
    for (String key : List.of("{a}d", "{a}s")) {
      cluster.ownerOf("a").run("CMS.INITBYDIM " + key + " 1048576 1");
      cluster.ownerOf("a").run("CMS.INCRBY " + key + items);
    }
    cluster.members.forEach(
        each -> each.budget = new EntryBudget(1 << 30, 1 << 20, 1 << 20, 1 << 30));

    assertThat(exec("SET b 1", "CMS.MERGE {a}d 2 {a}d {a}s")).isEqualTo("OK OK");
  }

  @Test
  void largeRequestRunsAgainWithFullMemory() {
    cluster.smallMemoryBytes = 10_000;
    cluster.ownerOf("a").run("SETRANGE a 100000 x");
    SimulatedClient client = cluster.start("MGET a b");
    cluster.deliverAll();
    assertThat(client.hasFullMemory()).isTrue();
    assertThat(shown(client.reply())).hasSize(100_005);
    assertThat(run("MGET a a a a a a a b")).startsWith("-OOM");
  }

  /** A job queue's scripts add to one ever larger set, and otherwise write to small keys. */
  @ParameterizedTest
  @CsvSource({"b, false", "a, true"})
  void onlyWritesToALargeValueCountAsCopyingIt(String written, boolean needsFullMemory) {
    cluster.smallMemoryBytes = 200_000;
    IntStream.range(0, 10_000).forEach(i -> cluster.ownerOf("a").run("ZADD a 1 member-" + i));

    SimulatedClient client =
        cluster.start(
            ("EVAL \"redis.call('ZADD','a',2,'new') "
                    + "for i=1,100 do redis.call('ZADD','%s',i,'member-1') end "
                    + "return redis.call('INCR','{b}undeclared')\" 2 a b")
                .formatted(written));
    cluster.deliverAll();

    assertThat(shown(client.reply())).isEqualTo("1");
    assertThat(client.hasFullMemory()).isEqualTo(needsFullMemory);
  }

  @Test
  void numberOfKeysIsBoundedByMemory() {
    cluster.smallMemoryBytes = 1000;
    String keys = IntStream.range(0, 1000).mapToObj(i -> " k" + i).collect(Collectors.joining());
    assertThat(run("DEL" + keys)).startsWith("-OOM");
    assertThat(cluster.sent).isEmpty();
    assertThat(run("EVAL \"for i=1,1000 do redis.call('GET',i) end\" 2 a b")).startsWith("-OOM");
    assertThat(run("EVAL \"for i=1,1000 do redis.call('GET',KEYS[2]) end\" 2 a b"))
        .isEqualTo("nil");
  }

  @Test
  void leaderWithLowerLimitRejectsWritesBeforeTheDecision() {
    cluster.ownerOf("b").leader.transactions().limitEffects(() -> 1000);
    assertThat(run("MSET a 1 b " + "x".repeat(1000))).contains("write.max-command-mebibytes");
    assertThat(cluster.sent).doesNotContain(DECIDE);
    assertThat(run("MSET b 1 a " + "x".repeat(1000))).isEqualTo("OK");
  }

  @Test
  void oversizedTransferIsRejectedButRewritesTransferNothing() {
    cluster.maxCommandBytes = 2000;
    IntStream.range(0, 2000)
        .forEach(i -> cluster.ownerOf("a").run("RPUSH a " + DeterministicRandom.seed(i, 0, 0)));
    SimulatedClient client = cluster.start("RENAME a b");
    cluster.deliverAll();
    assertThat(client.outcome)
        .isEqualTo(
            new Coordinator.Outcome.Failed(Shards.Failure.TOO_LARGE, AttemptMemory.TOO_LARGE));
    assertThat(exec("LMOVE a b LEFT LEFT", "LLEN a", "LLEN b")).endsWith(" 1999 1");
  }

  @Test
  void failedGroupReadLeavesOtherStreamsUnread() {
    run("XGROUP CREATE a g $ MKSTREAM");
    run("XADD a 1 f v");
    assertThat(
            exec(
                "XADD a 2 f w",
                "XREADGROUP GROUP g w STREAMS a b > >",
                "XPENDING a g - + 9",
                "XLEN a"))
        .matches("2-0 -NOGROUP .*  2");
  }

  @Test
  void commandsWithUnnamedKeysAreRejectedAtLevel4() {
    cluster.featureLevel = FeatureLevel.UNNAMED_KEYS - 1;
    assertThat(exec("SET a 1", "SET b 1", "DBSIZE")).startsWith("-EXECABORT").contains("CROSSSLOT");
    assertThat(run("SORT a BY w_* STORE b")).startsWith("-CROSSSLOT");
    assertThat(run("EXISTS a b")).isEqualTo("0");
  }

  @Test
  void keysMoveBetweenDatabasesOnDifferentShards() {
    assertThat(exec("SET a v", "MOVE a 1", "EXISTS a", "SELECT 1", "COPY a b DB 0", "GET a"))
        .isEqualTo("OK 1 0 OK 1 v");
    assertThat(run("GET b")).isEqualTo("v");
  }

  @Test
  void blockedPopIsServedByPushOnAnyShard() {
    SimulatedClient client = block("BLPOP a b 0");
    assertThat(cluster.sent).doesNotContain(LOCK);
    cluster.ownerOf("b").run("RPUSH b job");
    cluster.wake();
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("b job");
  }

  @Test
  void blockedStreamReadSeesOnlyLaterEntries() {
    run("XADD a 1 f old");
    SimulatedClient client = block("XREAD BLOCK 0 STREAMS a b $ $");
    cluster.members.forEach(SimulatedShard::rebuildFollower);
    cluster.ownerOf("b").run("XADD b 5 f new");
    cluster.wake();
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("b 5-0 f new");
    cluster.members.forEach(SimulatedShard::assertReplicasAgree);
  }

  @Test
  void blockedReadOfLastEntrySeesAllLaterEntries() {
    SimulatedClient client = block("XREAD BLOCK 0 STREAMS a b + +");
    cluster.ownerOf("b").run("XADD b 1 f first");
    cluster.ownerOf("b").run("XADD b 2 f second");
    cluster.wake();
    cluster.deliverAll();
    assertThat(shown(client.reply())).startsWith("b 1-0 f first");
  }

  @ParameterizedTest
  @CsvSource({
    "XREAD BLOCK 0 STREAMS a b $ $, XADD a 1 f v, a 1-0 f v",
    "BLPOP a b 0, RPUSH a job, a job",
    "BZPOPMIN a b 0, ZADD a 1 job, a job 1",
    "BLMOVE a b LEFT LEFT 0, RPUSH a job, job"
  })
  void keyOfAnotherTypeLeavesClientBlocked(String command, String push, String reply) {
    SimulatedClient client = block(command);
    for (String line : List.of(push, "SET a text")) {
      cluster.ownerOf("a").run(line);
    }
    cluster.wake();
    cluster.deliverAll();
    assertThat(client.blocked).isTrue();

    run("DEL a");
    run(push);
    assertThat(shown(client.reply())).isEqualTo(reply);
  }

  @Test
  void servedClientFailsOnKeyOfAnotherType() {
    SimulatedClient client = block("XREAD BLOCK 0 STREAMS a b $ $");
    run("SET a text");
    run("XADD b 1 f v");
    assertThat(shown(client.reply())).startsWith("-WRONGTYPE");
  }

  @Test
  void blockedGroupReadersDoNotWakeEachOther() {
    run("XGROUP CREATE a g $ MKSTREAM");
    run("XGROUP CREATE b g $ MKSTREAM");
    SimulatedClient first = block("XREADGROUP GROUP g one BLOCK 0 STREAMS a b > >");
    SimulatedClient second = block("XREADGROUP GROUP g two BLOCK 0 STREAMS a b > >");
    cluster.ownerOf("b").run("XGROUP DESTROY b g");
    cluster.wake();
    cluster.deliverAll();
    assertThat(List.of(shown(first.reply()), shown(second.reply())))
        .allMatch(each -> each.startsWith("-NOGROUP"));
  }

  @Test
  void pipelineIsDeclinedIfClientIsBlockedOnItsKey() {
    cluster.ownerOf("b").run("BLPOP b 0");
    SimulatedClient client =
        cluster.start(
            Kind.PIPELINE,
            List.of(),
            new BatchItem.Single(Notation.arguments("SET a 1")),
            new BatchItem.Single(Notation.arguments("RPUSH b 1")));
    cluster.deliverAll();
    assertThat(client.outcome).isInstanceOf(Coordinator.Outcome.Declined.class);
    assertThat(run("EXISTS a b")).isEqualTo("0");
  }

  @Test
  void flushRespectsMigrationFenceOfAnyShard() {
    run("MSET a 1 b 2");
    Map<String, String> settings = new TreeMap<>();
    new MigrationFence(1, 1).addTo(settings);
    cluster.ownerOf("c").apply(new LogEntry.Settle(0, 1, settings));
    assertThat(run("FLUSHALL")).startsWith("-READONLY");
    assertThat(run("MGET a b")).isEqualTo("1 2");
  }
}
