package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.resp.SocketTransport;
import io.flotilla.testing.TestTimeouts;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * {@code printf 'INCR n\r\n' | nc -N host 6379} closes its sending side as soon as it has sent
 * everything. A script that gets no reply retries, and increments twice.
 */
@ParameterizedClass
@MethodSource("io.flotilla.node.resp.SocketTransport#available")
class HalfCloseTest {
  private final TestNode node;

  HalfCloseTest(SocketTransport transport) {
    node = TestNode.leading(1, transport);
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  void repliesToAllReceivedRequestsThenCloses() {
    try (RespClient client = node.connect()) {
      client.raw("SET a 1\r\nINCR a\r\nGET a\r\nMULTI\r\nINCR a\r\nEXEC\r\nDBSIZE\r\nPING\r\nGET");
      client.shutdownOutput();
      assertThat(client.readToEnd())
          .isEqualTo("+OK\r\n:2\r\n$1\r\n2\r\n+OK\r\n+QUEUED\r\n*1\r\n:3\r\n:1\r\n+PONG\r\n");
    }
    await().until(() -> node.context.clients().count() == 0);
  }

  @Test
  void waitsForSlowReplies() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.raw("INCR a\r\nCLIENT GETNAME\r\nINCR a\r\n");
      client.shutdownOutput();
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      assertThat(client.readToEnd()).isEqualTo(":1\r\n$-1\r\n:2\r\n");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "INCR a;PING;INCR a, false, true",
    "INCR a, true, true",
    "MULTI;INCR a;EXEC, false, true",
    "INCR a;CLIENT GETNAME, false, false",
    "INCR a;WAIT 5 0, false, false",
    "INCR a;FLUSHALL, false, false",
    "CLIENT REPLY OFF;INCR a, false, false"
  })
  void lateCloseAbandonsRequestsOnlyIfAllCanBeDropped(
      String requests, boolean hasBackpressure, boolean abandons) {
    node.shards.get(0).setBackpressure(hasBackpressure);
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.raw(requests.replace(";", "\r\n") + "\r\n");
      await().until(() -> node.shards.get(0).held() > 0);
      Session session = node.context.clients().all().getFirst();
      for (int tick = 0; tick < 5; tick++) {
        CompletableFuture<Boolean> passed = new CompletableFuture<>();
        session.connection().loop().schedule(() -> passed.complete(true), 100_000_000);
        passed.join();
      }
      client.shutdownOutput();

      await()
          .until(() ->
              CompletableFuture.supplyAsync(
                      session::hasInputEnded, session.connection().loop()::execute)
                  .join());
      assertThat(session.hasGivenUp()).isEqualTo(abandons);
    }
  }

  @Test
  void longPipelineGetsAllReplies() throws InterruptedException {
    int count = 5_000;
    try (RespClient client = node.connect()) {
      Thread writer =
          Thread.ofVirtual()
              .start(() -> {
                client.raw("INCR a\r\n".repeat(count));
                client.shutdownOutput();
              });
      assertThat(client.readToEnd().lines().count()).isEqualTo(count);
      assertThat(writer.join(TestTimeouts.WAIT)).isTrue();
    }
  }

  /** As in Redis: a client that has gone would never receive what it is blocked on. */
  @Test
  void blockedClientIsClosed() {
    try (RespClient client = node.connect()) {
      client.raw("PING\r\nWAIT 5 0\r\n");
      client.shutdownOutput();
      assertThat(client.readToEnd()).isEqualTo("+PONG\r\n");
    }
    try (RespClient client = node.connect()) {
      client.raw("PING\r\nWAIT 5 0\r\n");
      client.expectNext("PONG");
      client.shutdownOutput();
      assertThat(client.readToEnd()).isEmpty();
    }
  }

  @Test
  void clientWithoutRequestsIsClosed() {
    try (RespClient client = node.connect()) {
      client.shutdownOutput();
      assertThat(client.readToEnd()).isEmpty();
    }
    await().until(() -> node.context.clients().count() == 0);
  }
}
