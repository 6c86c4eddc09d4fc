package io.flotilla.node.tracking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.TestNode;
import io.flotilla.node.shard.InMemoryShard;
import io.flotilla.node.shard.hooks.ClientTrackingListener.KeyUse;
import io.flotilla.node.shard.hooks.ClientTrackingListener.Use;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A cache stays stale forever if it misses an invalidation or receives it before the affected
 * reply.
 */
final class TrackingCommandsTest {
  private static final String ALL = "push[\"invalidate\", nil]";

  private final TestNode node = TestNode.leading(1);
  private final RespClient cache = node.connect();
  private final RespClient writer = node.connect();

  @AfterEach
  void close() {
    cache.close();
    writer.close();
    node.close();
  }

  private void track(String options) {
    cache.call("HELLO 3");
    cache.expect(("CLIENT TRACKING ON " + options).strip(), "OK");
  }

  private static String invalidation(String key) {
    return "push[\"invalidate\", [\"" + key + "\"]]";
  }

  private void write(String... keys) {
    for (String key : keys) {
      writer.expect("SET " + key + " 1", "OK");
    }
  }

  @Test
  void keyIsInvalidatedOncePerRead() {
    track("");
    cache.expect("GET a", "nil").expect("GET z", "nil");
    write("b", "a", "a", "z");
    cache.expectNext(invalidation("a")).expectNext(invalidation("z"));
  }

  @Test
  void oldestKeysAreInvalidatedAndPrefixesRefusedWhenThePoolIsFull() {
    // Unlike a node's pool, this one has no minimum for each use.
    MemoryPool pool = new MemoryPool(0);
    pool.resize(3 * 700);
    TrackingTable table = new TrackingTable(1 << 20, pool);
    cache.call("HELLO 3");
    long id = Long.parseLong(cache.call("CLIENT ID"));
    Session session = Objects.requireNonNull(node.context.clients().find(id));
    Invalidations invalidations = new LocalInvalidations(session, session, 0);
    assertThat(table.tryRegister(session, options("ON BCAST PREFIX a"), invalidations)).isFalse();
    assertThat(table.tryRegister(session, options("ON"), invalidations)).isTrue();

    table.keysAccessed(
        new GroupId(UUID.randomUUID()),
        true,
        session.id(),
        Stream.of("a", "b", "c").map(key -> new KeyUse(Use.READ, Ascii.bytes(key))).toList());

    cache.expectNext(invalidation("a"));
    assertThat(table.keys()).isEqualTo(2);
    assertThat(pool.reservedBytes()).isPositive();
    table.unregister(session);
    assertThat(pool.reservedBytes()).isZero();
  }

  private static TrackingOptions options(String arguments) {
    String[] words = ("CLIENT TRACKING " + arguments).split(" ");
    return TrackingOptions.parse(
        Stream.of(words).map(Ascii::bytes).toArray(byte[][]::new), id -> true);
  }

  @Test
  void invalidationDoesNotOvertakeEarlierReply() {
    track("");
    InMemoryShard shard = node.shards.getFirst();
    shard.hold();
    cache.pipeline("GET a");
    await().until(() -> shard.held() == 1);
    writer.pipeline("SET a 1");
    await().until(() -> shard.held() == 2);
    shard.release(1);
    writer.expectNext("OK");
    shard.releaseAll();
    cache.expectNext("nil").expectNext(invalidation("a"));
  }

  @Test
  void writersInvalidationDoesNotWaitForUnrelatedReplies() {
    try (TestNode two = TestNode.leading(2);
        RespClient client = two.connect()) {
      client.call("HELLO 3");
      client.expect("CLIENT TRACKING ON", "OK").expect("GET a", "nil");
      two.shards.getFirst().hold();

      client.pipeline("SET a 1", "SET b 1", "PING");

      client.expectNext("OK").expectNext(invalidation("a"));
    }
  }

  @Test
  void blockedClientReceivesInvalidations() {
    track("");
    cache.expect("GET a", "nil").pipeline("XREAD BLOCK 0 STREAMS s $");
    await().until(() -> node.shards.getFirst().blocked() == 1);
    write("a");
    cache.expectNext(invalidation("a"));
  }

  @Test
  void scriptReadsAndWritesAreTracked() {
    track("");
    cache
        .expect("EVAL redis.call('get','a') 1 declared", "nil")
        .expect("EVAL_RO redis.call('get','b') 1 declared", "nil");
    write("declared");
    writer.expect("EVAL redis.call('set','a',1);redis.call('set','b',1) 0", "nil");
    cache.expectNext(invalidation("a")).expectNext(invalidation("b"));
  }

  /** The keys are buffered in memory until the script ends. */
  @Test
  void scriptUsingTooManyKeysInvalidatesEverything() {
    track("");

    cache.expect("EVAL for\ti=1,20\tdo\tredis.call('get',('k'):rep(1e6))end 0", "nil");

    cache.expectNext(ALL);
  }

  @Test
  void noloopSkipsOwnWriteButReportsNext() {
    track("NOLOOP");
    cache.expect("GET a", "nil").expect("SET a 0", "OK").expect("GET b", "nil");
    write("a");
    cache.expectNext(invalidation("a"));
  }

  @Test
  void cachingCoversOnlyNextTransaction() {
    track("OPTIN");
    cache.pipeline(
        "GET before", "CLIENT CACHING YES", "MULTI", "PING", "GET a", "EXEC", "GET after");
    List.of("nil", "OK", "OK", "QUEUED", "QUEUED", "[PONG, nil]", "nil").forEach(cache::expectNext);
    write("before", "after", "a");
    cache.expectNext(invalidation("a"));
  }

  @Test
  void rejectedCommandConsumesCachingNo() {
    track("OPTOUT");
    cache
        .expect("CLIENT CACHING NO", "OK")
        .expect("GET b", "nil")
        .expect("CLIENT CACHING NO", "OK");
    assertThat(cache.call("GET")).contains("wrong number");
    cache.expect("GET a", "nil");
    write("b", "a");
    cache.expectNext(invalidation("a"));
  }

  @Test
  void broadcastGoesToRedirectSubscriber() {
    String id = cache.call("CLIENT ID");
    cache.call("SUBSCRIBE __redis__:invalidate");
    writer.expect("CLIENT TRACKING ON BCAST PREFIX user: REDIRECT " + id, "OK");
    write("use", "user:1");
    cache.expectNext("[\"message\", \"__redis__:invalidate\", [\"user:1\"]]");
    assertThat(writer.call("CLIENT INFO")).contains(" flags=tB ", " redir=" + id);
  }

  @Test
  void flushInvalidatesEverything() {
    track("");
    cache.expect("GET a", "nil").expect("FLUSHALL", ALL).expectNext("OK");
    cache.expect("MULTI", "OK").expect("FLUSHDB", "QUEUED").expect("EXEC", "[OK]").expectNext(ALL);
  }

  @Test
  void keysEvictedFromTableAreInvalidated() {
    track("");
    String large = "k".repeat(600_000);
    cache
        .expect("GET " + large, "nil")
        .expect("GET b" + large, "nil")
        .expectNext(invalidation(large))
        .expect("GET c", "nil");
    writer.expect("CONFIG SET tracking-table-max-keys 1", "OK");
    cache.expectNext(invalidation("b" + large));
    assertThat(writer.call("CLIENT TRACKING ON BCAST PREFIX " + large + large))
        .contains("client.tracking-mebibytes");
  }

  @Test
  void disconnectClearsTrackingState() {
    track("");
    cache.expect("GET a", "nil");
    assertThat(writer.call("INFO")).contains("tracking_clients:1", "tracking_total_keys:1");
    cache.close();
    await()
        .untilAsserted(() ->
            assertThat(writer.call("INFO"))
                .contains("tracking_clients:0", "tracking_total_keys:0", "tracking_total_items:0"));
  }

  @Test
  void quitBreaksRedirectBeforeSocketCloses() {
    try (RespClient target = node.connect()) {
      String id = target.call("CLIENT ID");
      track("REDIRECT " + id);
      cache.expect("GET a", "nil");
      target.expect("QUIT", "OK");
      write("a");
      cache.expectNext("push[\"tracking-redir-broken\", " + id + "]");
    }
  }

  @Test
  void quitStopsTrackingBeforeSocketCloses() {
    try (RespClient quitter = node.connect()) {
      quitter.expect("CLIENT TRACKING ON", "OK").expect("QUIT", "OK");
      assertThat(cache.call("INFO clients")).contains("tracking_clients:0");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "XREAD x 3 STREAMS k 0, false",
    "XREAD CLAIM 3 STREAMS k 0, false",
    "XREAD STREAMS k 0 0, false",
    "XREAD NOACK GROUP a b STREAMS k 0, true",
    "XREAD COUNT STREAMS STREAMS k 0, true",
    "ZUNION 1x k, true",
    "ZUNION 4294967297 k, true",
    "SINTERCARD +01 k, true",
    "ZDIFF 2 k, false"
  })
  void malformedReadTracksTheSameKeysAsRedis(String read, boolean tracked) {
    track("");
    assertThat(cache.call(read)).startsWith("(error)");
    cache.expect("GET z", "nil");

    write("k", "z");

    cache.expectNext(invalidation(tracked ? "k" : "z"));
  }

  @Test
  void transactionThatEnablesTrackingTracksItsReads() {
    cache.call("HELLO 3");
    cache.expect("MULTI", "OK");
    List.of("CLIENT TRACKING ON", "GET {k}a", "GET {k}b", "SET {k}b 1")
        .forEach(each -> cache.expect(each, "QUEUED"));
    cache.expect("EXEC", "[OK, nil, nil, OK]").expectNext(invalidation("{k}b"));

    write("{k}a");

    cache.expectNext(invalidation("{k}a"));
  }

  @Test
  void abortedTransactionDoesNotEnableTracking() {
    cache.expect("WATCH a", "OK").expect("MULTI", "OK").expect("CLIENT TRACKING ON", "QUEUED");
    write("a");

    assertThat(cache.expect("GET a", "QUEUED").call("EXEC")).contains("nil").doesNotContain("OK");

    assertThat(cache.call("INFO clients")).contains("tracking_clients:0");
  }
}
