package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.coordinator.Shards.Event;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Requests across three shards, each led by another node. The keys a, b and c are on different
 * ones.
 */
@Tag("cluster")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class CrossShardRequestsTest {
  private static final String TRANSFER =
      "redis.call('decr',KEYS[1])return(redis.call('incr',KEYS[2]))";

  private final List<RespClient> clients = new ArrayList<>();
  private NodesInProcess nodes;
  private RespClient client;
  private RespClient other;

  @BeforeAll
  void start(@TempDir Path directory) throws InterruptedException {
    nodes = new NodesInProcess(directory, 3).withPlainPorts().withStableLeaders();
    nodes.with("cluster.shards", "3").with("write.max-command-mebibytes", "4").startAll();
  }

  @BeforeEach
  void connectAndFlush() {
    client = connect("n1");
    other = connect("n2");
    client.expect("FLUSHALL", "OK");
  }

  @AfterEach
  void disconnect() {
    clients.forEach(RespClient::close);
    clients.clear();
    await("no client waits").until(() -> !hasWaitAtShards());
    assertThat(nodes.halted()).isNull();
  }

  @AfterAll
  void stop() {
    nodes.close();
  }

  @Test
  void commandsUseKeysOfAnyShards() {
    long commits = count(Event.COMMIT);
    long reads = count(Event.VALIDATED_READ);
    client.expect("MSET a 1 b 2 c 3", "OK").expect("MGET c a none b", "[\"3\", \"1\", nil, \"2\"]");
    assertThat(count(Event.COMMIT)).isEqualTo(commits + 1);
    assertThat(count(Event.VALIDATED_READ)).isEqualTo(reads + 1);

    client.expect("WAIT 2 0", "2").expect("MSETNX d 4 b 5", "0").expect("EXISTS a b c d", "3");
    client.expect("PEXPIREAT a 4000000000000", "1").expect("RENAME a b", "OK");
    other.expect("PEXPIRETIME b", "4000000000000").expect("DEL a b c", "2");
    client.expect("SADD a 1 2", "2").expect("SADD b 2 3", "2").expect("SINTERSTORE c a b", "1");
    other.expect("SMEMBERS c", "[\"2\"]");
    assertThat(client.call("LMOVE a b LEFT LEFT")).startsWith("(error) WRONGTYPE");
    client.expect("FLUSHDB", "OK").expect("DBSIZE", "0");
  }

  /** The writer's reply precedes the COMMITs on the shards of b and c. */
  @Test
  void commandsWithoutKeysFindAnAcknowledgedWrite() {
    for (int i = 1; i <= 30; i++) {
      client.expect("MSET a 1 {b}%d 2 {c}%d 3".formatted(i, i), "OK");
      int keys = 1 + 2 * i;
      switch (i % 4) {
        case 0 -> other.expect("DBSIZE", String.valueOf(keys));
        case 1 -> other.expect("KEYS {c}" + i, "[\"{c}" + i + "\"]");
        case 2 -> {
          client.pipeline("MULTI", "INFO keyspace", "EXEC");
          assertThat(skip(client, 2).reply()).contains("db0:keys=" + keys + ",");
        }
        default -> assertThat(client.call("INFO keyspace")).contains("db0:keys=" + keys + ",");
      }
    }
  }

  @Test
  void keysMoveBetweenDatabasesOnDifferentShards() {
    client.expect("MSET a 1 b 2 c 3", "OK");
    client.expect("MOVE a 1", "1").expect("MOVE b 1", "1").expect("COPY c c DB 1", "1");

    client.expect("DBSIZE", "1").expect("SELECT 1", "OK").expect("EXISTS a b c", "3");
    client.pipeline("MULTI", "INCR a", "SELECT 0", "INCR b", "INCR c", "EXEC", "GET c");
    assertThat(skip(client, 5).reply()).isEqualTo("[2, OK, 1, 4]");
    client.expectNext("\"4\"");
  }

  @Test
  void transactionRunsUnlessAWatchedKeyHasChanged() {
    client.pipeline("WATCH a b c", "MULTI", "INCR a", "LPOP a", "PING", "INCR b", "EXEC");
    assertThat(skip(client, 6).reply()).matches("\\[1, \\(error\\) WRONGTYPE.*, PONG, 1]");

    for (String changed : List.of("a", "b", "c")) {
      client.expect("WATCH a b c", "OK");
      other.expect("SET " + changed + " 7", "OK");
      client.expect("MULTI", "OK").expect("INCR a", "QUEUED").expect("EXEC", "nil array");
    }
    client.expect("MGET a b c", "[\"7\", \"7\", \"7\"]");
  }

  @Test
  void messagesOfTransactionsAndScriptsArePublishedOnce() {
    RespClient subscriber = connect("n3");
    subscriber.call("SUBSCRIBE news");
    await("the subscription").until(() -> client.call("PUBSUB NUMSUB news").endsWith("1]"));

    client.pipeline("MULTI", "INCR a", "PUBLISH news 1", "INCR b", "EXEC");
    skip(client, 4).expectNext("[1, 1, 1]");
    client.expect("EVAL return(redis.call('publish','news',2)) 2 a b", "1");
    client.expect("PUBLISH news 3", "1");

    for (int i = 1; i <= 3; i++) {
      subscriber.expectNext("[\"message\", \"news\", \"" + i + "\"]");
    }
  }

  @Test
  void scriptCallsAreReportedAtTheCoordinator() {
    client.expect("CONFIG RESETSTAT", "OK");
    RespClient monitor = connect("n1").expect("MONITOR", "OK");

    client.expect("EVAL " + TRANSFER + " 2 a b", "1");

    for (String line : List.of("EVAL", "[0 lua] \"decr\" \"a\"", "[0 lua] \"incr\" \"b\"")) {
      assertThat(monitor.reply()).contains(line);
    }
    assertThat(client.call("INFO commandstats")).contains("cmdstat_decr:calls=1,");
    String digest = other.call("SCRIPT LOAD " + TRANSFER).replace("\"", "");
    client.expect("EVALSHA " + digest + " 2 c b", "2").expect("MGET a c", "[\"-1\", \"-1\"]");
    assertThat(client.call("EVALSHA " + "0".repeat(40) + " 2 a b")).contains("NOSCRIPT");
  }

  @Test
  void scriptsUseUndeclaredKeys() {
    String script = "EVAL redis.call('incr','a')return(redis.call('incr','c')) 1 a";
    client.expect(script, "1").expect(script, "2").expect("GET a", "\"2\"");
    other.expect("EVAL_RO return(redis.pcall('exists','c')) 1 a", "1");

    client.expect("CONFIG SET flotilla-undeclared-keys yes", "OK");
    try {
      client.expect(script, "3").expect("GET a", "\"3\"");
    } finally {
      client.expect("CONFIG SET flotilla-undeclared-keys no", "OK");
    }
  }

  @Test
  void aclLimitsCommandsAndScripts() {
    client.expect("ACL SETUSER limited on >pw +@all ~a ~b", "OK").expect("ACL LOG RESET", "OK");
    RespClient limited = connect("n1").expect("AUTH limited pw", "OK");

    limited.expect("MSET a 1 b 2", "OK");
    assertThat(limited.call("MSET a 3 c 3")).contains("NOPERM");
    assertThat(limited.call("EVAL return(redis.call('get','c')) 2 a b")).startsWith("(error)");

    assertThat(client.call("ACL LOG 1")).contains("\"lua\"", "\"limited\"");
    client.expect("MGET a c", "[\"1\", nil]");
  }

  @Test
  void blockedClientsAreServedInOrder() {
    RespClient second = connect("n1");
    client.pipeline("BLPOP a b c 0");
    awaitWaitAtShards();
    second.pipeline("BLPOP a b c 0");
    await("both block").until(() -> other.call("CLIENT LIST").split("flags=b", -1).length == 3);

    other.expect("RPUSH c 1 2 3", "3");

    client.expectNext("[\"c\", \"1\"]");
    second.expectNext("[\"c\", \"2\"]").expect("BLMOVE c a LEFT LEFT 0", "\"3\"");
    client.expect("BLPOP b c 0.05", "nil array").expect("LLEN a", "1");
  }

  @Test
  void blockedClientThatIsUnblockedOrLeavesTakesNothing() {
    String id = client.call("CLIENT ID");
    client.pipeline("BLPOP a b 0");
    awaitWaitAtShards();
    other.expect("CLIENT UNBLOCK " + id + " ERROR", "1");
    assertThat(client.reply()).contains("UNBLOCKED");
    await("the first wait ends").until(() -> !hasWaitAtShards());

    client.pipeline("BLMOVE a b LEFT LEFT 0");
    await("the client blocks").until(() -> other.call("CLIENT LIST").contains("flags=b"));
    awaitWaitAtShards();
    client.close();
    await("the client has left").until(() -> !other.call("CLIENT LIST").contains("flags=b"));
    await("the wait ends").until(() -> !hasWaitAtShards());

    other.expect("RPUSH a job", "1").expect("EXISTS a b", "1").expect("LLEN a", "1");
  }

  @Test
  void wokenClientThatLeavesBeforeTheDecisionTakesNothing() {
    String id = client.call("CLIENT ID");
    client.pipeline("BLPOP a b 0");
    await("both shards have the wait")
        .until(() -> leaderOf("a").blockedBytes() > 0 && leaderOf("b").blockedBytes() > 0);
    assertThat(leaderOf("a").pauseWrites(1, TimeUnit.MINUTES.toNanos(1))).isPositive();
    other.expect("RPUSH b job", "1");
    await("b is locked").until(leaderOf("b")::hasOpenTransactions);

    connect("n1").expect("CLIENT KILL ID " + id, "1");
    await("the client has left").until(() -> !other.call("CLIENT LIST").contains("flags=b"));
    leaderOf("a").checkAndResume(1).join();

    await("b is unlocked").until(() -> !leaderOf("b").hasOpenTransactions());
    other.expect("LLEN b", "1");
  }

  @Test
  void blockedConsumerIsNotHeldUpByAnotherGroup() {
    for (String key : List.of("a", "b")) {
      client.expect("XGROUP CREATE " + key + " late $ MKSTREAM", "OK");
      client.expect("XGROUP CREATE " + key + " ahead 9-9", "OK");
    }
    connect("n1").pipeline("XREADGROUP GROUP ahead x BLOCK 0 STREAMS a b > >");
    awaitWaitAtShards();
    client.pipeline("XREADGROUP GROUP late y BLOCK 0 STREAMS a b > >");
    await("both block").until(() -> other.call("CLIENT LIST").split("flags=b", -1).length == 3);

    other.expect("XADD b 2-1 f v", "\"2-1\"");

    assertThat(client.reply()).contains("2-1");
  }

  @Test
  void blockedStreamReaderGetsOnlyNewEntries() {
    client.expect("XADD b 1-1 f old", "\"1-1\"");
    client.pipeline("XREAD BLOCK 0 STREAMS a b $ $");
    awaitWaitAtShards();

    other.expect("XADD b 2-1 f new", "\"2-1\"");

    assertThat(client.reply()).contains("2-1").doesNotContain("1-1");
  }

  @Test
  void pipelineAcrossShardsIsGroupedAndKeepsItsOrder() {
    long commits = count(Event.COMMIT);
    List<String> keys = List.of("a", "b", "c");
    List<String> commands = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      keys.forEach(key -> commands.addAll(List.of("INCR " + key, "GET " + key)));
    }

    client.pipeline(commands.toArray(String[]::new));

    for (int i = 3; i < 303; i++) {
      client.expectNext("" + i / 3).expectNext("\"" + i / 3 + "\"");
    }
    assertThat(count(Event.COMMIT) - commits).isBetween(1L, 50L);
  }

  @Test
  void pipelineServesABlockedClientBetweenItsCommands() {
    other.pipeline("BLPOP a 0");
    awaitWaitAtShards();

    client.pipeline("INCR b", "INCR c", "RPUSH a job", "INCR b", "INCR c", "LPOP a");

    skip(client, 5).expectNext("nil");
    other.expectNext("[\"a\", \"job\"]");
  }

  @Test
  void writesInvalidateCachesAndEmitEvents() {
    RespClient subscriber = connect("n3");
    subscriber.call("SUBSCRIBE __keyevent@0__:rename_to");
    await("the subscription")
        .until(() -> other.call("PUBSUB NUMSUB __keyevent@0__:rename_to").endsWith("1]"));
    client.expect("CONFIG SET notify-keyspace-events Eg", "OK").call("HELLO 3");
    client.expect("MSET a 1 b 2", "OK").expect("CLIENT TRACKING ON", "OK");
    client.expect("MGET b c", "[\"2\", nil]");

    other.expect("RENAME a c", "OK");

    client.expectNext("push[\"invalidate\", [\"c\"]]");
    subscriber.expectNext("[\"message\", \"__keyevent@0__:rename_to\", \"c\"]");
    other.expect("MSET a 1 b 3", "OK");
    client.expectNext("push[\"invalidate\", [\"b\"]]");
  }

  @Test
  void invalidationOfAnAcknowledgedWritePrecedesTheNextReply() {
    other.expect("CONFIG SET notify-keyspace-events ", "OK");
    client.call("HELLO 3");
    client.expect("CLIENT TRACKING ON", "OK");
    for (int i = 0; i < 20; i++) {
      client.call("GET c");
      other.expect("MSET a 1 c " + i, "OK");
      client.expect("PING", "push[\"invalidate\", [\"c\"]]").expectNext("PONG");
    }
  }

  @Test
  void writeDoesNotTrackTheKeysThatItReads() {
    client.call("HELLO 3");
    client.expect("CLIENT TRACKING ON", "OK").expect("SMOVE a b x", "0").expect("EXISTS {a}2", "0");

    other.expect("SET a 1", "OK").expect("SET {a}2 1", "OK");

    client.expectNext("push[\"invalidate\", [\"{a}2\"]]");
  }

  @Test
  void fullMemoryRejectsOnlyRequestsThatAddData() {
    client.expect("MSET a 1 b 2", "OK").expect("SETRANGE c 2000000 x", "2000001");
    client.expect("CONFIG SET maxmemory 1", "OK");
    try {
      await("the limit").until(() -> client.call("MSET a 1 b 2").contains("OOM"));
      assertThat(client.call("MSET a 3 b 4")).startsWith("(error) OOM");
      client.expect("MGET a b", "[\"1\", \"2\"]").expect("DEL a b", "2");
    } finally {
      client.expect("CONFIG SET maxmemory 0", "OK");
      for (String key : List.of("a", "b", "c")) {
        await("room").until(() -> client.call("SET " + key + " 1").equals("OK"));
      }
    }
  }

  @Test
  void largeValuesMoveUpToTheCommandLimit() {
    client.expect("SETRANGE a 3000000 x", "3000001").expect("RENAME a b", "OK");
    assertThat(client.call("MGET a b")).hasSizeGreaterThan(3_000_000);

    String element = "v".repeat(1 << 20);
    IntStream.range(0, 6).forEach(i -> client.expect("SADD c " + i + element, "1"));
    assertThat(client.call("RENAME c a"))
        .startsWith("(error) ERR")
        .contains("max-command-mebibytes");
    client.expect("SCARD c", "6").expect("EXISTS a", "0");
  }

  @Test
  void scanContinuesIntoFurtherShardsUntilItHasCountKeys() {
    client.expect("FLUSHALL", "OK").expect("MSET a 1 b 1 c 1", "OK");
    client.expect("SCAN 0 COUNT 10000", "[\"0\", [\"b\", \"c\", \"a\"]]");
    client.expect("SCAN 0 MATCH a", "[\"0\", [\"a\"]]");
    assertThat(client.call("SCAN 0 COUNT 2")).matches("\\[\"[1-9]\\d*\", \\[\"b\", \"c\"]]");
    client.expect("SCAN 0 COUNT x", "(error) ERR value is not an integer or out of range");
  }

  @Test
  void requestsUseKeysThatTheyDoNotName() {
    client.pipeline("MULTI", "INCR c", "FLUSHDB", "INCR a", "DECR b", "DBSIZE", "KEYS a", "EXEC");
    skip(client, 7).expectNext("[1, OK, 1, -1, 2, [\"a\"]]");
    client.pipeline("MULTI", "DBSIZE", "SCAN 0 MATCH a", "EXEC");
    skip(client, 3).expectNext("[2, [\"0\", [\"a\"]]]");
    client.expect("RPUSH c a b", "2").expect("SORT c BY *", "[\"b\", \"a\"]");
    client.expect("SORT_RO c BY * GET *", "[\"-1\", \"1\"]").expect("SORT c BY * STORE d", "2");
    client.expect("EVAL_RO return(redis.call('dbsize')) 0", "4");
    assertThat(client.call("SWAPDB 0 1")).startsWith("(error)");
    client.expect("EVAL return(redis.call('del',unpack(redis.call('keys','*')))) 0", "4");
    client.expect("EXISTS a b", "0");
  }

  @Test
  void clusterPortCrossesSlotsOnlyIfEnabled() {
    RespClient cluster = new RespClient(nodes.port("n1", "client"));
    clients.add(cluster);
    assertThat(cluster.call("MSET a 1 b 2")).contains("CROSSSLOT");

    client.expect("CONFIG SET flotilla-cross-slot yes", "OK");
    try {
      cluster.pipeline("MSET a 1 b 1 c 1", "GET a", "GET b", "GET c", "MGET a b", "WAIT 2 0");
      cluster.expectNext("OK");
      assertThat(List.of(cluster.reply(), cluster.reply(), cluster.reply()))
          .allMatch(reply -> reply.equals("\"1\"") || reply.startsWith("(error) MOVED"))
          .anyMatch(reply -> reply.startsWith("(error) MOVED"));
      cluster.expectNext("[\"1\", \"1\"]").expectNext("2");

      cluster.pipeline("WATCH a b", "MULTI", "INCR a", "INCR c", "EXEC");
      skip(cluster, 4).expectNext("[2, 2]").expect("WATCH a b", "OK");
      other.expect("DEL a b", "2");
      cluster.expect("MULTI", "OK").expect("INCR c", "QUEUED").expect("EXEC", "nil array");

      cluster.expect("BLPOP a b 0.05", "nil array").expect("EVAL " + TRANSFER + " 2 a c", "3");
      assertThat(cluster.call("COPY c b DB 1")).startsWith("(error)");
      cluster.expect("CLIENT TRACKING ON", "OK").expect("DEL a b", "1");
      assertThat(cluster.call("MGET a b")).contains("CROSSSLOT", "TRACKING");
    } finally {
      client.expect("CONFIG SET flotilla-cross-slot no", "OK");
    }
  }

  private long count(Event event) {
    return requireNonNull(nodes.node("n1").coordinator()).count(event);
  }

  private void awaitWaitAtShards() {
    await("a client waits at a shard").until(this::hasWaitAtShards);
  }

  private boolean hasWaitAtShards() {
    return replicas().anyMatch(shard -> shard.blockedBytes() > 0);
  }

  private ShardReplica leaderOf(String key) {
    int slot = HashSlot.of(Ascii.bytes(key));
    return replicas()
        .filter(shard -> shard.isLeading() && shard.slots().served().has(slot))
        .findAny()
        .orElseThrow();
  }

  private Stream<ShardReplica> replicas() {
    return nodes.names().stream()
        .flatMap(name -> requireNonNull(nodes.node(name).member()).shards().shards().stream());
  }

  private static RespClient skip(RespClient from, int replies) {
    for (int i = 0; i < replies; i++) {
      assertThat(from.reply()).doesNotStartWith("(error)");
    }
    return from;
  }

  private RespClient connect(String name) {
    RespClient connected =
        await("the plain port")
            .ignoreExceptions()
            .until(() -> new RespClient(nodes.port(name, "plain")), each -> true);
    clients.add(connected);
    return connected;
  }
}
