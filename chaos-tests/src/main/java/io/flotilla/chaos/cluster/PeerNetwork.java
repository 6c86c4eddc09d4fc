package io.flotilla.chaos.cluster;

import io.flotilla.testing.TestPorts;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * A partitionable network between node processes on one host. Every node-to-node port is behind a
 * TCP relay, and nodes advertise the relays' ports.
 *
 * <pre>
 *   n1 ──→ relay of n2's raft port ──→ n2        the relay identifies the calling node via /proc
 * </pre>
 *
 * <p>A partition acts like a firewall that drops packets: nothing is refused or closed, traffic in
 * the blocked direction stalls, and a new connection gets no response if either direction is
 * blocked. After healing, traffic resumes as if TCP had retransmitted it. Connections from
 * processes other than nodes are never blocked.
 */
public final class PeerNetwork implements NodeNetwork, Closeable {
  private static final int BUFFER_BYTES = 1 << 16;
  private static final int OWNER_ATTEMPTS = 4;
  private static final Duration OWNER_PAUSE = Duration.ofMillis(10);
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

  /** A caller that is not a node, such as an admin client. */
  private static final int NOT_A_NODE = -1;

  private final Map<Integer, Long> pids = new ConcurrentHashMap<>();
  private final SocketOwners sockets = new SocketOwners(pids);
  private final Set<Direction> blockedDirections = new HashSet<>();
  private final Set<Flow> blockedFlows = new HashSet<>();
  private final List<Closeable> open = new ArrayList<>();
  private final Map<Integer, Relay> relays = new ConcurrentHashMap<>();
  private volatile Duration roundTrip = Duration.ZERO;
  private Duration delay = Duration.ZERO;
  private Duration jitter = Duration.ZERO;
  private int breaksPerMille;
  private final Map<Integer, Integer> bytesPerSecond = new HashMap<>();

  /** For each link of limited bandwidth, the time at which it has sent all that it was given. */
  private final Map<Direction, Long> idleNanos = new HashMap<>();

  private final AtomicInteger stalled = new AtomicInteger();
  private boolean closed;

  private record Relay(ServerSocket server, CompletableFuture<Void> accepting) {}

  /** Starts a relay to a node's port and returns the port to advertise. */
  int relay(int node, Port kind, int port) throws IOException {
    return relay(node, kind, port, TestPorts.one());
  }

  /** Starts a relay at a given port, which may be that of a stopped relay to another node. */
  int relay(int node, Port kind, int port, int at) throws IOException {
    ServerSocket server = new ServerSocket(at, 128, InetAddress.getLoopbackAddress());
    track(server);
    relays.put(
        server.getLocalPort(),
        new Relay(
            server,
            CompletableFuture.runAsync(
                () -> accept(server, node, kind, port), Thread::startVirtualThread)));
    return server.getLocalPort();
  }

  /** Stops the relay at this port. */
  void stopRelay(int relay) {
    Relay ended = relays.remove(relay);
    if (ended == null) {
      throw new IllegalArgumentException("no relay at port " + relay);
    }
    close(ended.server());
    // A closed socket keeps listening until the pending accept() returns.
    ended.accepting().join();
  }

  /** Gives later connections between nodes a constant round trip, which healing does not remove. */
  void setRoundTrip(Duration time) {
    roundTrip = time;
  }

  /** Records the current process ID of a node. */
  void setPid(int node, long pid) {
    pids.put(node, pid);
  }

  private synchronized void track(Closeable each) {
    open.add(each);
  }

  @Override
  public synchronized void partition(Collection<Direction> directions) {
    blockedDirections.addAll(directions);
  }

  @Override
  public synchronized void block(Collection<Flow> flows) {
    blockedFlows.addAll(flows);
  }

  /** Blocks traffic from one node to another. */
  void partition(int from, int to) {
    partition(List.of(new Direction(from, to)));
  }

  @Override
  public synchronized String slowDown(Duration perMessage) {
    delay = perMessage;
    return perMessage.toMillis() + " ms delay per message";
  }

  @Override
  public synchronized String makeLossy(int perMille, Duration maxDelay) {
    breaksPerMille = perMille;
    jitter = maxDelay;
    return perMille
        + " of 1000 messages break their connection, all are delayed by up to "
        + maxDelay.toMillis()
        + " ms";
  }

  /** Limits each direction of a node's links to other nodes. Its connections share the rate. */
  public synchronized void limitBandwidth(int node, int rate) {
    bytesPerSecond.put(node, rate);
  }

  /** Returns the time until the link has sent these bytes after the earlier ones. */
  synchronized Duration transmit(Direction link, int bytes, long nowNanos) {
    Integer rate = bytesPerSecond.getOrDefault(link.from(), bytesPerSecond.get(link.to()));
    if (rate == null) {
      return Duration.ZERO;
    }
    long waitNanos =
        Math.max(0, idleNanos.getOrDefault(link, nowNanos) - nowNanos)
            + 1_000_000_000L * bytes / rate;
    idleNanos.put(link, nowNanos + waitNanos);
    return Duration.ofNanos(waitNanos);
  }

  @Override
  public synchronized void heal() {
    bytesPerSecond.clear();
    blockedDirections.clear();
    blockedFlows.clear();
    delay = Duration.ZERO;
    jitter = Duration.ZERO;
    breaksPerMille = 0;
    notifyAll();
  }

  /** Returns the number of new connections stalled by a partition. */
  int stalled() {
    return stalled.get();
  }

  private synchronized boolean isBlocked(Flow flow) {
    return blockedDirections.contains(flow.direction()) || blockedFlows.contains(flow);
  }

  private synchronized Duration delay() {
    long maxNanos = jitter.toNanos();
    return maxNanos == 0 ? delay : delay.plusNanos(ThreadLocalRandom.current().nextLong(maxNanos));
  }

  private synchronized boolean breaks() {
    return breaksPerMille > 0 && ThreadLocalRandom.current().nextInt(1000) < breaksPerMille;
  }

  private synchronized void awaitOpen(Flow flow) throws InterruptedException {
    while (!closed && isBlocked(flow)) {
      wait();
    }
  }

  private void accept(ServerSocket server, int node, Port kind, int port) {
    int relay = server.getLocalPort();
    while (true) {
      try {
        Socket caller = server.accept();
        Thread.ofVirtual().start(() -> serve(caller, relay, node, kind, port));
      } catch (IOException e) {
        return; // closed
      }
    }
  }

  private void serve(Socket caller, int relay, int node, Port kind, int port) {
    track(caller);
    try {
      int from = callerOf(caller.getPort(), relay);
      Flow inbound = new Flow(node, kind, new Direction(from, node));
      Flow outbound = inbound.reversed();
      if (isBlocked(inbound) || isBlocked(outbound)) {
        stalled.incrementAndGet();
        awaitOpen(inbound);
        awaitOpen(outbound);
        stalled.decrementAndGet();
        caller.close(); // the caller has to reconnect
        return;
      }
      Socket callee = new Socket();
      track(callee);
      callee.setTcpNoDelay(true);
      caller.setTcpNoDelay(true);
      callee.connect(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
          Math.toIntExact(CONNECT_TIMEOUT.toMillis()));
      Thread.ofVirtual().start(() -> pump(callee, caller, outbound));
      pump(caller, callee, inbound);
    } catch (IOException e) {
      close(caller);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      close(caller);
    }
  }

  private int callerOf(int port, int relay) throws IOException {
    for (int attempt = 0; attempt < OWNER_ATTEMPTS; attempt++) {
      switch (sockets.ownerOf(port, relay, System.nanoTime())) {
        case SocketOwners.Owner.Known known -> {
          return known.number();
        }
        case SocketOwners.Owner.Other other -> {
          return NOT_A_NODE;
        }
        case SocketOwners.Owner.Gone gone -> LockSupport.parkNanos(OWNER_PAUSE.toNanos());
      }
    }
    throw new IOException("the caller disconnected");
  }

  private void pump(Socket source, Socket sink, Flow flow) {
    boolean betweenNodes =
        flow.direction().from() != NOT_A_NODE && flow.direction().to() != NOT_A_NODE;
    byte[] buffer = new byte[BUFFER_BYTES];
    try (source;
        sink;
        InputStream in =
            betweenNodes && roundTrip.isPositive()
                ? new DelayedInput(
                    source.getInputStream(), roundTrip.dividedBy(2), System::nanoTime)
                : source.getInputStream()) {
      OutputStream out = sink.getOutputStream();
      for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
        if (betweenNodes) {
          pause(delay().plus(transmit(flow.direction(), read, System.nanoTime())));
        }
        awaitOpen(flow);
        if (betweenNodes && breaks()) {
          return;
        }
        out.write(buffer, 0, read);
      }
    } catch (IOException e) {
      // One end closed, so close the other.
      close(sink);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Waits for the whole time: {@code parkNanos} may return early. */
  static void pause(Duration time) {
    long endNanos = System.nanoTime() + time.toNanos();
    for (long left = time.toNanos(); left > 0; left = endNanos - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }

  private static void close(Closeable each) {
    try {
      each.close();
    } catch (IOException e) {
      throw new AssertionError("cannot close socket", e);
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    notifyAll();
    open.forEach(PeerNetwork::close);
    open.clear();
  }
}
