package io.flotilla.node.training;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The clients of one run of a {@link RepeatedRequest}. They share the CPUs with the server, so they
 * all run on the calling thread, and a request costs one write, one read and no allocation.
 */
final class ClosedLoopClients implements Closeable {
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(30);
  private static final int READ_BYTES = 64 << 10;

  private final RepeatedRequest load;
  private final RequestTemplate template;
  private final InetSocketAddress address;
  private final Selector selector;
  private final ByteBuffer in = ByteBuffer.allocateDirect(READ_BYTES);
  private final byte[] received = new byte[READ_BYTES];
  private long endNanos;
  private int activeClients;
  private long requests;
  private long errors;
  private String lastError = "";

  ClosedLoopClients(RepeatedRequest load, int port) throws IOException {
    this.load = load;
    template = new RequestTemplate(load.commands());
    address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    selector = Selector.open();
  }

  RepeatedRequest.Result run(Duration duration) throws IOException {
    List<Client> clients = new ArrayList<>();
    for (; activeClients < load.clients(); activeClients++) {
      clients.add(new Client());
    }
    long startNanos = System.nanoTime();
    endNanos = startNanos + duration.toNanos();
    for (Client client : clients) {
      client.send();
    }
    Consumer<SelectionKey> onReady = key -> ((Client) key.attachment()).onReady();
    try {
      while (activeClients > 0) {
        if (selector.select(onReady, REPLY_TIMEOUT.toMillis()) == 0) {
          throw new IOException(
              "no reply from " + address + " for " + REPLY_TIMEOUT.toSeconds() + " s");
        }
      }
    } catch (UncheckedIOException e) {
      throw new IOException(e.getMessage(), e);
    }
    return new RepeatedRequest.Result(requests, System.nanoTime() - startNanos, errors, lastError);
  }

  private void recordError(String message) {
    errors++;
    lastError = message;
  }

  @Override
  public void close() throws IOException {
    try (selector) {
      for (SelectionKey key : selector.keys()) {
        key.channel().close();
      }
    }
  }

  private final class Client {
    private final ReplyCounter replies = new ReplyCounter(ClosedLoopClients.this::recordError);
    private final SocketChannel channel = SocketChannel.open();
    private final SelectionKey key;
    private ByteBuffer unsent = ByteBuffer.allocate(0);

    Client() throws IOException {
      channel.connect(address); // A failure closes the channel.
      key = channel.configureBlocking(false).register(selector, SelectionKey.OP_READ, this);
      channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
      channel.setOption(StandardSocketOptions.SO_LINGER, 0); // Leaves no socket in TIME_WAIT.
    }

    void send() throws IOException {
      replies.expect(load.commands().size());
      ByteBuffer request = template.next();
      channel.write(request);
      if (request.hasRemaining()) {
        unsent = ByteBuffer.allocate(request.remaining()).put(request).flip();
        key.interestOpsOr(SelectionKey.OP_WRITE);
      }
    }

    void onReady() {
      try {
        if (unsent.hasRemaining() && channel.write(unsent) > 0 && !unsent.hasRemaining()) {
          key.interestOps(SelectionKey.OP_READ);
        }
        int length = channel.read(in.clear());
        if (length < 0) {
          throw new IOException(address + " closed the connection");
        }
        in.get(0, received, 0, length);
        if (length > 0 && replies.consume(received, length)) {
          completed();
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private void completed() throws IOException {
      requests++;
      if (System.nanoTime() - endNanos >= 0) {
        activeClients--;
      } else if (load.reconnects()) {
        channel.close();
        new Client().send();
      } else {
        send();
      }
    }
  }
}
