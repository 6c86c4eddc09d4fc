package io.flotilla.chaos.load;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.flotilla.chaos.ledger.ErrorCategory;
import io.flotilla.chaos.ledger.SlotClient;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A non-blocking connection that pipelines INCRs of its own counter. After a timeout it reconnects
 * and sends all unanswered requests again, like a multiplexing client library.
 *
 * <p>Each reply must exceed the previous one, and must not exceed the number of requests sent.
 */
final class CounterConnection {
  private static final Duration RECONNECT_DELAY = Duration.ofMillis(50);
  private static final int REQUESTS_PER_WRITE = 512;

  final PendingRequests pending = new PendingRequests();

  private final String key;
  private final List<InetSocketAddress> nodes;
  private final Consumer<String> violations;
  private final int requestBytes;
  private final ByteBuffer output;
  private final ByteBuffer input = ByteBuffer.allocate(1 << 16);

  private InetSocketAddress address;
  private int nextNode;
  private @Nullable SocketChannel channel;
  private long connectNanos = System.nanoTime();

  /** The pending requests that have been written to this channel, or are in the output buffer. */
  private long inFlight;

  private long sent;
  private long lastValue;

  /** The key must be unused. */
  CounterConnection(
      String key, List<InetSocketAddress> nodes, int firstNode, Consumer<String> violations) {
    this.key = key;
    this.nodes = nodes;
    this.violations = violations;
    nextNode = firstNode;
    address = nextAddress();
    String request = "*2\r\n$4\r\nINCR\r\n$" + key.length() + "\r\n" + key + "\r\n";
    requestBytes = request.length();
    output = ByteBuffer.wrap(request.repeat(REQUESTS_PER_WRITE).getBytes(ISO_8859_1)).limit(0);
  }

  private InetSocketAddress nextAddress() {
    return nodes.get(nextNode++ % nodes.size());
  }

  /** Reads the replies that have arrived. Called when the selector reports the channel. */
  void read(long nowNanos) {
    SocketChannel open = channel;
    try {
      if (open != null && open.finishConnect()) {
        if (open.read(input) < 0) {
          throw new EOFException();
        }
        parseReplies(nowNanos);
      }
    } catch (IOException e) {
      reconnect(nextAddress(), nowNanos);
    }
  }

  /** Handles timeouts, connects, and writes as many requests as the socket accepts. */
  void write(Selector selector, long nowNanos) {
    if (pending.isOverdue(nowNanos)) {
      reconnect(address, nowNanos);
    }
    try {
      if (channel == null && nowNanos - connectNanos >= 0) {
        channel = SocketChannel.open();
        channel.configureBlocking(false);
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.connect(new InetSocketAddress(address.getHostString(), address.getPort()));
        channel.register(selector, SelectionKey.OP_READ, this);
      }
      if (channel != null && channel.finishConnect()) {
        writeRequests(channel);
      }
    } catch (IOException e) {
      reconnect(nextAddress(), nowNanos);
    }
  }

  private void writeRequests(SocketChannel open) throws IOException {
    while (output.hasRemaining() || inFlight < pending.size()) {
      if (!output.hasRemaining()) {
        int count = (int) Math.min(pending.size() - inFlight, REQUESTS_PER_WRITE);
        output.clear().limit(count * requestBytes);
        inFlight += count;
        sent += count;
      }
      open.write(output);
      if (output.hasRemaining()) {
        return;
      }
    }
  }

  /** Every reply to INCR is one line. */
  private void parseReplies(long nowNanos) {
    byte[] bytes = input.array();
    int start = 0;
    for (int end = 0; end < input.position(); end++) {
      if (bytes[end] != '\n') {
        continue;
      }
      boolean succeeded = bytes[start] == ':';
      if (succeeded) {
        checkValue(bytes, start + 1, end - 1);
      } else {
        String error = new String(bytes, start + 1, end - start - 2, ISO_8859_1);
        ErrorCategory category = ErrorCategory.of(error);
        if (category == ErrorCategory.MOVED) {
          reconnect(SlotClient.addressIn(error), nowNanos);
          return;
        }
        if (category == ErrorCategory.FINAL_REPLY) {
          violations.accept("INCR " + key + " returned " + error);
        }
      }
      inFlight--;
      pending.reply(succeeded, nowNanos);
      start = end + 1;
    }
    input.flip().position(start).compact();
  }

  private void checkValue(byte[] digits, int from, int to) {
    long value = 0;
    for (int i = from; i < to; i++) {
      value = 10 * value + digits[i] - '0';
    }
    if (value <= lastValue || value > sent) {
      violations.accept(
          "INCR %s returned %d after %d, with %d requests sent"
              .formatted(key, value, lastValue, sent));
    }
    lastValue = value;
  }

  private void reconnect(InetSocketAddress next, long nowNanos) {
    close();
    address = next;
    connectNanos = nowNanos + RECONNECT_DELAY.toNanos();
    inFlight = 0;
    input.clear();
    output.limit(0);
    pending.retryAll(nowNanos);
  }

  void close() {
    try {
      if (channel != null) {
        channel.close();
      }
      channel = null;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
