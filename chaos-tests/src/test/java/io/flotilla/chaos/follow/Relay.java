package io.flotilla.chaos.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/** A TCP proxy in front of a source that can cut connections and hold back requests. */
final class Relay implements AutoCloseable {
  private final ServerSocket listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final AtomicReference<@Nullable String> trigger = new AtomicReference<>();
  private final Semaphore releases = new Semaphore(0);
  private final Map<String, String> simulated = new ConcurrentHashMap<>();
  private volatile int sourcePort;
  private volatile Duration delay = Duration.ZERO;
  private volatile Runnable beforeInfo = () -> {};
  private volatile String heldText = "";
  private boolean cut;

  Relay(Source source) throws IOException {
    this(source.port);
  }

  Relay(int serverPort) throws IOException {
    sourcePort = serverPort;
    Thread.startVirtualThread(this::accept);
  }

  int port() {
    return listener.getLocalPort();
  }

  String url() {
    return "redis://127.0.0.1:" + listener.getLocalPort();
  }

  /** Sends later connections to another server. */
  void redirect(int serverPort) {
    sourcePort = serverPort;
  }

  /** Adds this much to every round trip, without limiting the throughput. */
  void delay(Duration roundTrip) {
    delay = roundTrip.dividedBy(2);
  }

  boolean isHolding() {
    return releases.hasQueuedThreads();
  }

  /** Holds the connection that next sends the first text, when it sends the second. */
  void hold(String after, String at) {
    heldText = at;
    trigger.set(after);
  }

  /** Runs an action before each INFO, with which every round starts. */
  void beforeEachInfo(Runnable action) {
    beforeInfo = action;
  }

  /** Makes the source reply to a command that it lacks, with the value of a Lua expression. */
  void simulate(String command, String reply) {
    simulated.put(
        RespSocket.encode(command.split(" ", -1)),
        RespSocket.encode("EVAL_RO", "return " + reply, "0"));
  }

  void awaitHeld() {
    Awaitility.await("a request is held").until(this::isHolding);
  }

  void release() {
    releases.release();
  }

  /** Forgets what to hold, and closes the connection of a request that is being held. */
  synchronized void dropHeld() throws IOException {
    trigger.set(null);
    if (isHolding()) {
      cut();
      release();
      heal();
    }
  }

  synchronized void cut() throws IOException {
    cut = true;
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  synchronized void heal() {
    cut = false;
  }

  private void accept() {
    try {
      while (true) {
        connect(listener.accept());
      }
    } catch (IOException e) {
      assertThat(listener.isClosed()).as("the relay failed: %s", e).isTrue();
    }
  }

  private synchronized void connect(Socket client) throws IOException {
    if (cut) {
      client.close();
      return;
    }
    Socket server;
    try {
      server = new Socket(InetAddress.getLoopbackAddress(), sourcePort);
    } catch (ConnectException serverIsDown) {
      client.close();
      return;
    }
    sockets.addAll(List.of(client, server));
    Thread.startVirtualThread(() -> forward(client, server, true));
    Thread.startVirtualThread(() -> forward(server, client, false));
  }

  private void forward(Socket from, Socket to, boolean requests) {
    byte[] buffer = new byte[64 << 10];
    boolean armed = false;
    try (from;
        to;
        ScheduledExecutorService inTransit =
            Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory())) {
      to.setTcpNoDelay(true);
      for (int count = 0; count >= 0; count = from.getInputStream().read(buffer)) {
        String text = requests ? new String(buffer, 0, count, ISO_8859_1) : "";
        if (text.contains("INFO")) {
          beforeInfo.run();
        }
        String wanted = trigger.get();
        armed |= wanted != null && text.contains(wanted) && trigger.compareAndSet(wanted, null);
        if (armed && text.contains(heldText)) {
          armed = false;
          releases.acquireUninterruptibly();
        }
        String script = simulated.get(text);
        byte[] bytes = script == null ? Arrays.copyOf(buffer, count) : script.getBytes(ISO_8859_1);
        if (delay.isZero()) {
          to.getOutputStream().write(bytes);
        } else {
          var unused =
              inTransit.schedule(
                  () -> {
                    to.getOutputStream().write(bytes);
                    return bytes.length;
                  },
                  delay.toNanos(),
                  TimeUnit.NANOSECONDS);
        }
      }
    } catch (IOException closed) {
      sockets.remove(from);
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
    cut();
    release();
  }
}
