package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** Connections that only receive. The calling thread drains them and counts the bytes. */
public final class SubscriberLoad implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final Selector selector;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 16);

  public SubscriberLoad() throws IOException {
    selector = Selector.open();
  }

  /** Opens a connection and sends this inline command. */
  public void add(int port, String command) throws IOException {
    SocketChannel socket =
        SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    socket.write(StandardCharsets.US_ASCII.encode(command + "\r\n"));
    socket.configureBlocking(false).register(selector, SelectionKey.OP_READ);
  }

  /** Opens {@code count} connections and returns once they have subscribed. */
  public void subscribe(int port, int count, String channel) throws IOException {
    for (int i = 0; i < count; i++) {
      add(port, "SUBSCRIBE " + channel);
      consume(bytes("subscribe", channel) + ":1\r\n".length());
    }
  }

  /**
   * Waits until every connection has received the message {@code times} times. Fails if one is
   * dropped.
   */
  public void awaitMessages(long times, String channel, String text) throws IOException {
    consume(times * selector.keys().size() * bytes("message", channel, text));
  }

  private static long bytes(String... elements) {
    return "*3\r\n".length()
        + Stream.of(elements)
            .mapToLong(element -> ("$" + element.length() + "\r\n" + element + "\r\n").length())
            .sum();
  }

  private void consume(long bytes) throws IOException {
    long missing = bytes;
    while (missing > 0) {
      if (selector.select(TIMEOUT.toMillis()) == 0) {
        throw new BenchException("subscribers timed out waiting for " + missing + " bytes");
      }
      for (SelectionKey key : selector.selectedKeys()) {
        int read = ((SocketChannel) key.channel()).read(buffer.clear());
        if (read < 0) {
          throw new BenchException("a subscriber was disconnected");
        }
        missing -= read;
      }
      selector.selectedKeys().clear();
    }
  }

  @Override
  public void close() throws IOException {
    for (SelectionKey key : List.copyOf(selector.keys())) {
      key.channel().close();
    }
    selector.close();
  }
}
