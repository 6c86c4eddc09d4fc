package io.flotilla.chaos.load;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Plays the node on a socket, with a clock that only the test advances. */
final class CounterConnectionTest {
  private static final String REQUEST = "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n";

  private final List<String> violations = new ArrayList<>();
  private final List<SocketChannel> accepted = new ArrayList<>();
  private final Selector selector = Selector.open();
  private final ServerSocketChannel node = listen();
  private final ServerSocketChannel other = listen();
  private final CounterConnection connection =
      new CounterConnection(
          "k", List.of((InetSocketAddress) node.getLocalAddress()), 0, violations::add);
  private long nowNanos = System.nanoTime();

  CounterConnectionTest() throws IOException {}

  private static ServerSocketChannel listen() throws IOException {
    ServerSocketChannel server = ServerSocketChannel.open();
    server.configureBlocking(false);
    return server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
  }

  @AfterEach
  void close() throws IOException {
    connection.close();
    for (SocketChannel each : accepted) {
      each.close();
    }
    node.close();
    other.close();
    selector.close();
  }

  private <T> T runUntil(Callable<T> result, Predicate<T> done) {
    return await()
        .pollInSameThread()
        .until(
            () -> {
              connection.write(selector, nowNanos);
              connection.read(nowNanos);
              return result.call();
            },
            done);
  }

  private void acceptRequests(ServerSocketChannel server, int count) throws IOException {
    SocketChannel channel = runUntil(server::accept, Objects::nonNull);
    accepted.add(channel);
    channel.configureBlocking(false);
    ByteBuffer received = ByteBuffer.allocate(count * REQUEST.length());
    var unused = runUntil(() -> channel.read(received), read -> !received.hasRemaining());
    assertThat(new String(received.array(), US_ASCII)).isEqualTo(REQUEST.repeat(count));
  }

  private void reply(String text, long failedAttempts, long answered) throws IOException {
    accepted.getLast().write(ByteBuffer.wrap(text.getBytes(US_ASCII)));
    var unused =
        runUntil(
            () -> connection.pending,
            pending ->
                pending.failedAttempts() == failedAttempts && pending.answered() == answered);
  }

  @Test
  void resendsUnansweredRequestsAfterATimeout() throws IOException {
    connection.pending.add(3, nowNanos);
    acceptRequests(node, 3);
    reply(":1\r\n:", 0, 1);

    nowNanos += 2 * PendingRequests.TIMEOUT.toNanos();
    connection.write(selector, nowNanos);
    nowNanos += PendingRequests.TIMEOUT.toNanos() / 2;
    acceptRequests(node, 2);
    reply(":4\r\n:5\r\n", 2, 3);

    assertThat(violations).isEmpty();
  }

  @Test
  void followsARedirect() throws IOException {
    connection.pending.add(2, nowNanos);
    acceptRequests(node, 2);

    reply("-MOVED 7 127.0.0.1:" + other.socket().getLocalPort() + "\r\n", 2, 0);
    nowNanos += PendingRequests.TIMEOUT.toNanos() / 2;

    acceptRequests(other, 2);
  }

  @Test
  void reportsLostAndInventedIncrementsButNoRejection() throws IOException {
    connection.pending.add(5, nowNanos);
    acceptRequests(node, 5);

    reply(":2\r\n:2\r\n:99\r\n-TRYAGAIN overloaded\r\n-ERR wrong\r\n", 2, 3);

    assertThat(violations)
        .containsExactly(
            "INCR k returned 2 after 2, with 5 requests sent",
            "INCR k returned 99 after 2, with 5 requests sent",
            "INCR k returned ERR wrong");
  }
}
