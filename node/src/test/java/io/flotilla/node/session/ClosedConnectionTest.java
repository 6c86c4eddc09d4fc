package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.shard.InMemoryShard;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The requests of a closed connection stay charged while they run, and all of them end. */
final class ClosedConnectionTest {
  private static final String TEXT = "x".repeat(30_000);
  private static final long MIN_CHARGED_BYTES = 25_000;

  private final TestNode node = TestNode.leading(2);
  private final RespClient client = node.connect();

  /** Has the keys tagged {a}; the other shard has those tagged {b}. */
  private final InMemoryShard stalled = node.shards.getLast();

  @AfterEach
  void stop() {
    client.close();
    node.close();
  }

  /** Each holds a copy of the text while it waits for the stalled shard. */
  static Stream<String> requests() {
    return Stream.of(
        "KEYS *",
        "MULTI;SET {a}k v;ECHO " + TEXT + ";EXEC",
        "MIGRATE 127.0.0.1 1 \"\" 0 1 COPY KEYS" + " {a}".repeat(200));
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("requests")
  void memoryStaysChargedUntilTheShardReplies(String requests) {
    client.expect("SET {b}" + TEXT + " v", "OK");
    send(requests.split(";", -1));
    await().until(() -> chargedBytes() > MIN_CHARGED_BYTES);

    disconnect();

    assertThat(chargedBytes()).isGreaterThan(MIN_CHARGED_BYTES);
    stalled.releaseAll();
    await().until(() -> chargedBytes() == 0);
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("requests")
  void requestThatIsRejectedAfterTheCloseIsNotParked(String requests) {
    stalled.failWith(new Failure.NotLeader(null));
    send(requests.split(";", -1));
    disconnect();

    stalled.releaseAll();

    await().until(() -> chargedBytes() == 0);
    assertThat(node.context.parked()).hasValue(0);
  }

  @Test
  void shardRepliesStayChargedWhileANodeCommandOfTheirTransactionRuns() {
    CompletableFuture<Boolean> started = new CompletableFuture<>();
    CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    node.cluster.proposer =
        entry -> {
          if (entry.hasPutUser()) { // The check before the transaction proposes a barrier.
            started.complete(true);
            resumed.join();
          }
          return node.cluster.commit(entry);
        };
    client.expect("SET long " + TEXT, "OK");
    client.pipeline("MULTI", "GET long", "ACL SETUSER app", "EXEC");
    await().until(started::isDone);

    disconnect();

    assertThat(node.context.replyMemory().totalBytes()).isGreaterThan(MIN_CHARGED_BYTES);
    resumed.complete(true);
    await().until(() -> chargedBytes() == 0);
  }

  @Test
  void parkedTransactionEndsWithItsConnection() {
    stalled.failWith(new Failure.NotOwned(15495));
    send("MULTI", "SET {a}k " + TEXT, "EXEC");
    stalled.releaseAll();
    await().until(() -> node.context.parked().get() == 1);

    disconnect();

    await().until(() -> chargedBytes() == 0 && node.context.parked().get() == 0);
  }

  private void send(String... requests) {
    stalled.hold();
    client.raw(String.join("\r\n", requests) + "\r\n");
    await().until(() -> stalled.held() == 1);
  }

  private void disconnect() {
    node.context.clients().all().forEach(Session::kill);
    await().until(() -> node.context.clients().count() == 0);
  }

  private long chargedBytes() {
    return node.heap.pool().reservedBytes(MemoryUse.REQUESTS)
        + node.heap.pool().reservedBytes(MemoryUse.LARGE_REQUESTS)
        + node.context.replyMemory().totalBytes();
  }
}
