package io.flotilla.bench;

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

/** Many connections that only take what they are told, counted in bytes by the caller's thread. */
final class Listeners implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private final Selector selector;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 16);

  Listeners() throws IOException {
    selector = Selector.open();
  }

  /** One more, which says this inline command. */
  void add(int port, String command) throws IOException {
    SocketChannel socket =
        SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    socket.write(StandardCharsets.US_ASCII.encode(command + "\r\n"));
    socket.configureBlocking(false).register(selector, SelectionKey.OP_READ);
  }

  /** So many more, which have subscribed when this returns. */
  void subscribe(int port, int count, String channel) throws IOException {
    for (int i = 0; i < count; i++) {
      add(port, "SUBSCRIBE " + channel);
      take(bytes("subscribe", channel) + ":1\r\n".length());
    }
  }

  /** Waits until each has heard this message so often; fails if one is dropped. */
  void hear(long times, String channel, String text) throws IOException {
    take(times * selector.keys().size() * bytes("message", channel, text));
  }

  private static long bytes(String... words) {
    return "*3\r\n".length()
        + Stream.of(words)
            .mapToLong(word -> ("$" + word.length() + "\r\n" + word + "\r\n").length())
            .sum();
  }

  private void take(long bytes) throws IOException {
    long missing = bytes;
    while (missing > 0) {
      if (selector.select(PATIENCE.toMillis()) == 0) {
        throw new BenchException("subscribers wait in vain for " + missing + " bytes");
      }
      for (SelectionKey key : selector.selectedKeys()) {
        int read = ((SocketChannel) key.channel()).read(buffer.clear());
        if (read < 0) {
          throw new BenchException("a subscriber was dropped");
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
