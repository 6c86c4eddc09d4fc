package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.resp.SocketTransport;
import io.flotilla.testing.TestTimeouts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Why: {@code printf 'INCR n\r\n' | nc -N host 6379} closes its sending side as soon as it has sent
 * all. A script that sees no answer tries again, and counts twice.
 */
@ParameterizedClass
@MethodSource("io.flotilla.node.resp.SocketTransport#available")
class ClosedSendingSideTest {
  private final TestNode node;

  ClosedSendingSideTest(SocketTransport transport) {
    node = TestNode.leading(1, transport);
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  void allThatWasReceivedIsAnsweredThenTheConnectionEnds() {
    try (RespClient client = node.connect()) {
      client.raw("SET a 1\r\nINCR a\r\nGET a\r\nMULTI\r\nINCR a\r\nEXEC\r\nDBSIZE\r\nPING\r\nGET");
      client.endSending();
      assertThat(client.readToEnd())
          .isEqualTo("+OK\r\n:2\r\n$1\r\n2\r\n+OK\r\n+QUEUED\r\n*1\r\n:3\r\n:1\r\n+PONG\r\n");
    }
    await().until(() -> node.front.clients().count() == 0);
  }

  @Test
  void repliesThatTakeTheirTimeAreWaitedFor() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.raw("INCR a\r\nCLIENT GETNAME\r\nINCR a\r\n");
      client.endSending();
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      assertThat(client.readToEnd()).isEqualTo(":1\r\n$-1\r\n:2\r\n");
    }
  }

  @Test
  void aLongPipelineIsAnsweredToItsEnd() throws InterruptedException {
    int count = 5_000;
    try (RespClient client = node.connect()) {
      Thread writer =
          Thread.ofVirtual()
              .start(() -> {
                client.raw("INCR a\r\n".repeat(count));
                client.endSending();
              });
      assertThat(client.readToEnd().lines().count()).isEqualTo(count);
      assertThat(writer.join(TestTimeouts.WAIT)).isTrue();
    }
  }

  /** As in Redis: nobody takes what a client waits for that has gone. */
  @Test
  void aClientThatWaitsForSomethingIsClosed() {
    try (RespClient client = node.connect()) {
      client.raw("PING\r\nWAIT 5 0\r\n");
      client.endSending();
      assertThat(client.readToEnd()).isEqualTo("+PONG\r\n");
    }
    try (RespClient client = node.connect()) {
      client.raw("PING\r\nWAIT 5 0\r\n");
      client.expectNext("PONG");
      client.endSending();
      assertThat(client.readToEnd()).isEmpty();
    }
  }

  @Test
  void aClientThatHasAskedForNothingIsClosed() {
    try (RespClient client = node.connect()) {
      client.endSending();
      assertThat(client.readToEnd()).isEmpty();
    }
    await().until(() -> node.front.clients().count() == 0);
  }
}
