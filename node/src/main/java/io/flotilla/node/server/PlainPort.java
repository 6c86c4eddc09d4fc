package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.guards.FaultDetector;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.session.Session;
import io.flotilla.node.timing.BlockingTask;
import io.flotilla.node.timing.Ticker;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.statemachine.command.FeatureLevel;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The port for clients that expect one standalone Redis.
 *
 * <p>It listens only while the node reaches the leader of some shard. A node that is cut off closes
 * the port and its connections, so that a load balancer's TCP check removes the node and clients
 * connect to another. The replica port opens and closes with it.
 *
 * <p>Thread-safe.
 */
final class PlainPort implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PlainPort.class);
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);

  /** How long startup waits for a first leader before it leaves the port to the checks. */
  private static final Duration FIRST_CONTACT_TIMEOUT = Duration.ofSeconds(2);

  private final NodeConfig config;
  private final HostPort address;
  private final ClientServer clients;
  private final NodeTls tls;
  private final DataDirectory directory;
  private final ClusterViews views;
  private final LogThrottle failures = new LogThrottle(Duration.ofMinutes(1));
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final ReentrantLock lock = new ReentrantLock();

  // Guarded by the lock.
  private final List<RespServer> servers = new ArrayList<>();
  private boolean stopping;

  private volatile boolean closedAtLastCheck;

  PlainPort(
      NodeConfig config,
      HostPort address,
      ClientServer clients,
      NodeTls tls,
      DataDirectory directory,
      ClusterViews views) {
    this.config = config;
    this.address = address;
    this.clients = clients;
    this.tls = tls;
    this.directory = directory;
    this.views = views;
  }

  /** Opens the port once a leader responds, and keeps checking that one does. */
  void open(NodeShutdown shutdown, Ticker checks) throws InterruptedException {
    long deadline = System.nanoTime() + FIRST_CONTACT_TIMEOUT.toNanos();
    // The wait for the shared values has its own limit.
    while (!shouldListen() && (canServe() || System.nanoTime() - deadline < 0)) {
      if (shutdown.awaitStopRequest(5)) {
        return;
      }
    }
    check();
    checks.every(
        CHECK_INTERVAL,
        FaultDetector.PERIOD,
        "opening or closing the plain port",
        new BlockingTask(threads, () -> closedAtLastCheck || !canServe(), this::check));
  }

  private boolean shouldListen() {
    return canServe() && clients.hasSharedValues();
  }

  /** Below its feature level the port is open, so that clients get an error that says why. */
  private boolean canServe() {
    Forwarder forwarder = clients.sessionContext().forwarder();
    ClusterView view = views.get();
    return forwarder != null
        && view.version() > 0
        && clients.hasCurrentUsers()
        && (forwarder.reachesLeader() || view.featureLevel() < FeatureLevel.PLAIN_CLIENTS);
  }

  private void check() {
    lock.lock();
    try {
      if (stopping || shouldListen() != servers.isEmpty()) {
        return;
      }
      if (servers.isEmpty()) {
        for (HostPort replica : config.of(ConfigKeys.LISTEN_REPLICA)) {
          servers.add(clients.listenReplica(replica, tls, directory));
        }
        servers.add(clients.listenPlain(address, tls, directory));
      } else {
        log.warn(
            "closing the plain port until this node reaches the leader of a shard again: address={}",
            address);
        closeServer();
      }
    } catch (IOException e) {
      closeServer();
      if (failures.isDue(System.nanoTime())) {
        log.error("cannot open the plain port, retrying: {}", e.getMessage());
      }
    } finally {
      closedAtLastCheck = servers.isEmpty();
      lock.unlock();
    }
  }

  /** Whether the port accepts no clients although the feature level allows them. Never blocks. */
  boolean isClosed() {
    return closedAtLastCheck && views.get().featureLevel() >= FeatureLevel.PLAIN_CLIENTS;
  }

  /** Stops accepting and reading, and waits until the connections have their replies. */
  void drain(Duration timeout) {
    lock.lock();
    try {
      stopping = true;
      servers.forEach(RespServer::stopListening);
    } finally {
      lock.unlock();
    }
    List<Session> sessions =
        clients.sessionContext().clients().all().stream().filter(Session::isPlain).toList();
    CompletableFuture<?>[] drained =
        sessions.stream().map(Session::drainAndClose).toArray(CompletableFuture<?>[]::new);
    CompletableFuture.allOf(drained)
        .completeOnTimeout(null, timeout.toNanos(), TimeUnit.NANOSECONDS)
        .join();
  }

  private void closeServer() {
    servers.forEach(RespServer::close);
    servers.clear();
  }

  @Override
  public void close() {
    threads.shutdownNow();
    lock.lock();
    try {
      stopping = true;
      closeServer();
    } finally {
      lock.unlock();
    }
  }
}
