package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The cost of a command that the node executes itself is a bounded multiple of its request size.
 */
final class NodeCommandLimitsTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void stop() {
    client.close();
    node.close();
  }

  private static String keys(int count) {
    return IntStream.range(0, count).mapToObj(i -> " {a}" + i).collect(Collectors.joining());
  }

  private void queue(int count, String command) {
    client.expect("MULTI", "OK");
    client.pipeline(Collections.nCopies(count, command).toArray(String[]::new));
    for (int i = 0; i < count; i++) {
      client.expectNext("QUEUED");
    }
  }

  /** Comparing the keys in pairs would take minutes. */
  @Test
  void manyWatchedKeysKeepTheirFirstVersionsAndCountAsRequests() {
    String watch = "WATCH" + keys(200_000);
    assertThat(client.call(watch)).isEqualTo("OK");
    client.expect("SET {a}199999 x", "OK");
    assertThat(client.call(watch)).isEqualTo("OK");
    assertThat(node.context.requestMemory().heldBytes()).isGreaterThan(200_000L * 100);
    client.expect("MULTI", "OK").expect("GET {a}0", "QUEUED").expect("EXEC", "nil array");
    await().until(() -> node.context.requestMemory().heldBytes() == 0);
  }

  @Test
  void watchBeyondNodeMemoryLimitIsRejected() {
    node.heap.pool().resize(256 << 20);
    assertThat(client.call("WATCH" + " a".repeat(1_000_000))).contains("TRYAGAIN");
  }

  @Test
  void perArgumentLookupCommandsLimitArgumentCount() {
    for (String command :
        new String[] {"COMMAND DOCS", "COMMAND INFO", "CONFIG GET", "LATENCY HISTOGRAM"}) {
      assertThat(client.call(command + " get".repeat(1024))).doesNotStartWith("(error)");
      assertThat(client.call(command + " get".repeat(1025)))
          .isEqualTo("(error) ERR this command takes at most 1024 arguments totaling 65536 bytes");
    }
    assertThat(client.call("CONFIG GET " + "*".repeat(70_000))).startsWith("(error) ERR this");
  }

  @Test
  void nodeRepliesInTransactionAreLimited() {
    queue(300, "COMMAND");
    assertThat(client.call("EXEC").endsWith("may total at most 16777216 bytes]")).isTrue();
  }

  @Test
  void aChangeRunsAfterReportsHaveReachedTheLimit() {
    queue(300, "COMMAND");
    client.expect("CONFIG SET slowlog-max-len 77", "QUEUED");
    assertThat(client.call("EXEC").endsWith("16777216 bytes, OK]")).isTrue();
    assertThat(client.call("CONFIG GET slowlog-max-len")).contains("77");
  }

  @Test
  void transactionOfManyPublishesIsNotLimited() {
    queue(5000, "PUBLISH c m");
    assertThat(client.call("EXEC")).doesNotContain("error");
  }

  @Test
  void transactionBeyondThePoolFreesItsCommandsAndAborts() {
    MemoryPool pool = node.heap.pool();
    pool.resize(2 << 20);
    queue(30, "SET k " + "v".repeat(60_000));
    assertThat(pool.reservedBytes(MemoryUse.LARGE_REQUESTS)).isGreaterThan(1_700_000);

    assertThat(client.call("SET k " + "v".repeat(500_000))).startsWith("(error) OOM");
    client.expect("SET k v", "QUEUED");
    await().until(() -> pool.reservedBytes(MemoryUse.LARGE_REQUESTS) == 0);
    assertThat(client.call("EXEC")).startsWith("(error) EXECABORT");
  }

  @Test
  void connectionIsRefusedOnceConnectionsHaveUsedUpThePool() {
    MemoryPool pool = node.heap.pool();
    client.expect("PING", "PONG");
    pool.open(MemoryUse.CONNECTIONS).add(pool.capacityBytes() - pool.reservedBytes());

    try (RespClient refused = node.connect()) {
      refused.expectNext("(error) ERR max number of clients reached");
    }
    client.expect("PING", "PONG");
  }

  @Test
  void execNeedsNoMemory() {
    queue(100, "SET k v");
    node.heap.pool().open(MemoryUse.REQUESTS).add(node.heap.heapBytes());

    assertThat(client.call("EXEC")).startsWith("[OK, OK");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void commandThatOutlivesItsConnectionKeepsItsMemory(boolean inTransaction) {
    CompletableFuture<Boolean> started = new CompletableFuture<>();
    CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    node.cluster.proposer =
        entry -> {
          if (entry.hasPutUser()) { // The check before a transaction proposes a barrier.
            started.complete(true);
            resumed.join();
          }
          return node.cluster.commit(entry);
        };
    String text = "x".repeat(30_000);
    if (inTransaction) {
      client.pipeline("MULTI", "ECHO " + text, "ACL SETUSER app", "EXEC");
    } else {
      client.pipeline("ACL SETUSER app >" + text);
    }
    await().until(started::isDone);

    try (RespClient other = node.connect()) {
      other.expect("CLIENT KILL TYPE normal", "1");
    }
    await().until(() -> node.context.clients().count() == 0);

    assertThat(node.context.requestMemory().heldBytes()).isGreaterThan(30_000);
    resumed.complete(true);
    await().until(() -> node.context.requestMemory().heldBytes() == 0);
  }

  @Test
  void queuedCommandCountsObjectOverhead() {
    queue(1000, "PING");
    await().until(() -> node.context.requestMemory().heldBytes() > 1000 * 150);
    client.expect("DISCARD", "OK");
    await().until(() -> node.context.requestMemory().heldBytes() == 0);
  }

  @Test
  void largeRepliesDoNotPileUpBehindPendingRequest() {
    node.shards.get(0).hold();
    client.raw("GET a\r\n" + "COMMAND\r\n".repeat(20));
    await().until(() -> node.context.clients().count() == 1);
    Session session = node.context.clients().all().iterator().next();
    await()
        .until(() ->
            CompletableFuture.supplyAsync(
                    session.dispatcher()::holdsRequest, session.connection().loop()::execute)
                .join());
    assertThat(session.flow().pendingBytes()).isLessThan(3 << 20);
    node.shards.get(0).releaseAll();
    client.expectNext("nil");
    for (int i = 0; i < 20; i++) {
      assertThat(client.reply()).startsWith("[");
    }
  }

  @Test
  void monitorLineIsTruncatedWhenBuilt() {
    byte[][] argv = {Ascii.bytes("ECHO"), new byte[1 << 20]};
    assertThat(Monitor.line(0, 0, "here", argv).text().length()).isLessThan(40_000);
  }
}
