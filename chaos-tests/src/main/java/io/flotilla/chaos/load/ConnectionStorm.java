package io.flotilla.chaos.load;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Many clients that connect to one node within a second, as after another node's failure. Each
 * retries until its PING is answered, and then stays connected until the storm is closed.
 */
public final class ConnectionStorm implements AutoCloseable {
  /** The shortest common timeout of client libraries. */
  private static final int TIMEOUT_MILLIS = 2000;

  private static final Duration MAX_DELAY = Duration.ofSeconds(1);
  private static final byte[] PING = "*1\r\n$4\r\nPING\r\n".getBytes(US_ASCII);
  private static final byte[] PONG = "+PONG\r\n".getBytes(US_ASCII);

  private final InetSocketAddress node;
  private final @Nullable SSLSocketFactory tls;
  private final Queue<Socket> connected = new ConcurrentLinkedQueue<>();
  private final LongAdder failedAttempts = new LongAdder();

  /** The clients use plaintext if {@code tls} is null. */
  public ConnectionStorm(InetSocketAddress node, @Nullable SSLSocketFactory tls) {
    this.node = new InetSocketAddress(node.getHostString(), node.getPort());
    this.tls = tls;
  }

  /** Returns once all clients are connected or the limit has passed, with the number connected. */
  public int run(int clients, Duration limit, Random random) {
    long endNanos = System.nanoTime() + limit.toNanos();
    // Virtual threads use no more than the host's cores, so they do not crowd out the node's.
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < clients; i++) {
        String name = "client-" + i;
        Random delays = new Random(random.nextLong());
        threads.execute(() -> connect(name, endNanos, delays));
      }
    }
    return connected.size();
  }

  private void connect(String name, long endNanos, Random delays) {
    do {
      LockSupport.parkNanos(delays.nextLong(MAX_DELAY.toNanos()));
      Socket socket = new Socket();
      if (ping(socket, name)) {
        connected.add(socket);
        return;
      }
      failedAttempts.increment();
      close(socket);
    } while (System.nanoTime() - endNanos < 0);
  }

  private boolean ping(Socket socket, String name) {
    try {
      socket.connect(node, TIMEOUT_MILLIS);
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket.setTcpNoDelay(true);
      // Sessions are cached by this name, so no client resumes that of another.
      Socket stream = tls == null ? socket : tls.createSocket(socket, name, node.getPort(), false);
      stream.getOutputStream().write(PING);
      return Arrays.equals(stream.getInputStream().readNBytes(PONG.length), PONG);
    } catch (IOException e) {
      return false;
    }
  }

  public long failedAttempts() {
    return failedAttempts.sum();
  }

  @Override
  public void close() {
    connected.forEach(ConnectionStorm::close);
  }

  private static void close(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
