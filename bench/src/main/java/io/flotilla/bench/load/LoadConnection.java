package io.flotilla.bench.load;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A non-blocking connection of a load generator. When it breaks, its pending requests fail without
 * a retry, and the next request connects to the next port, as behind a load balancer.
 */
final class LoadConnection {
  private static final long REPLY_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);
  private static final int CONNECT_TIMEOUT_MILLIS = 1000;

  private final ByteBuffer in;
  private final ByteBuffer out;
  private final Selector selector;
  private final List<Integer> ports;
  private final PendingRequests pending;
  private int attempts;
  private @Nullable SelectionKey key;

  LoadConnection(Selector selector, List<Integer> ports, PendingRequests pending, int bufferBytes) {
    this.in = ByteBuffer.allocate(bufferBytes);
    this.out = ByteBuffer.allocate(bufferBytes);
    this.selector = selector;
    this.ports = ports;
    this.pending = pending;
  }

  boolean isIdle() {
    return pending.isEmpty();
  }

  /** Registers a request, and returns the buffer to which the caller must append it. */
  ByteBuffer startRequest(long dueNanos) {
    return startRequest(dueNanos, false);
  }

  /** Registers a request that consists of two commands if {@code isPair}. */
  ByteBuffer startRequest(long dueNanos, boolean isPair) {
    if (pending.isFull() || out.remaining() < NumberedKeys.MAX_REQUEST_BYTES) {
      disconnect("too many unanswered requests");
    }
    pending.add(dueNanos, isPair);
    return out;
  }

  /** Sends as much as the socket takes. */
  void flush() {
    try {
      SelectionKey open = key != null ? key : connect();
      ((SocketChannel) open.channel()).write(out.flip());
      open.interestOps(SelectionKey.OP_READ | (out.hasRemaining() ? SelectionKey.OP_WRITE : 0));
      out.compact();
    } catch (IOException e) {
      disconnect(e.toString());
    }
  }

  /** Reads replies and continues an incomplete write. */
  void onReady(SelectionKey ready) {
    try {
      if (((SocketChannel) ready.channel()).read(in) < 0) {
        disconnect("connection closed by the server");
        return;
      }
      pending.consume(in.flip(), System.nanoTime());
      in.compact();
      if (out.position() > 0) {
        flush();
      }
    } catch (IOException e) {
      disconnect(e.toString());
    }
  }

  void checkTimeout(long nowNanos) {
    if (pending.longestWaitNanos(nowNanos) > REPLY_TIMEOUT_NANOS) {
      disconnect("timed out");
    }
  }

  /** Closes the socket, and fails the pending requests with this message. */
  void disconnect(String message) {
    pending.failAll(message, System.nanoTime());
    in.clear();
    out.clear();
    if (key != null) {
      try {
        key.channel().close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      key = null;
    }
  }

  private SelectionKey connect() throws IOException {
    for (int remaining = ports.size() - 1; ; remaining--) {
      int port = ports.get(attempts++ % ports.size());
      InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
      SocketChannel channel = SocketChannel.open();
      try {
        channel.socket().connect(address, CONNECT_TIMEOUT_MILLIS);
        channel.socket().setTcpNoDelay(true);
        key = channel.configureBlocking(false).register(selector, SelectionKey.OP_READ, this);
        return key;
      } catch (IOException e) {
        channel.close();
        if (remaining == 0) {
          throw e;
        }
      }
    }
  }
}
