package io.flotilla.node.server;

import io.flotilla.node.commands.SentinelSupport;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.sentinel.MasterMonitor;
import io.flotilla.node.sentinel.Sentinel;
import io.flotilla.node.sentinel.SentinelView;
import io.flotilla.node.timing.BlockingTask;
import io.flotilla.node.timing.Ticker;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The listener for Sentinel clients.
 *
 * <p>It opens once there is a master to name. A node that is cut off cannot know the master, so it
 * closes the port and its connections: every client library then asks the next Sentinel, whereas
 * some would believe an error or a stale address. Thread-safe.
 */
final class SentinelPort implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SentinelPort.class);

  private static final Reply.Error DENIED =
      new Reply.Error(
          "DENIED This Sentinel is in protected mode and has no password, so it only accepts"
              + " connections from the loopback interface. To accept other clients, set"
              + " sentinel.password-file on each node to a file that contains a password; or, if this"
              + " port is not reachable by untrusted clients, set client.protected-mode to false.");

  private final Sentinel.Settings settings;
  private final RespServer.Options options;
  private final ClientServer clients;
  private final NodeTls tls;
  private final BooleanSupplier isProtected;
  private final LogThrottle failures = new LogThrottle(Duration.ofMinutes(1));
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final ReentrantLock lock = new ReentrantLock();

  // Written under the lock.
  private volatile @Nullable RespServer server;
  private boolean closed;

  /** Reads the settings. Does not listen yet. */
  SentinelPort(
      NodeConfig config,
      HostPort address,
      ClientServer clients,
      NodeTls tls,
      BooleanSupplier isProtected)
      throws ConfigException {
    this.clients = clients;
    this.tls = tls;
    this.isProtected = isProtected;
    settings =
        new Sentinel.Settings(
            config.of(ConfigKeys.SENTINEL_NAMES),
            config.secret(ConfigKeys.SENTINEL_PASSWORD_FILE),
            clients.sessionContext().settings().maxClients(),
            address.port());
    RespServer.Options shared = clients.options(address, tls);
    options =
        new RespServer.Options(
            shared.address(),
            shared.loops(),
            Sentinel.REQUEST_LIMITS,
            shared.requestMemory(),
            shared.replies(),
            settings.password() == null,
            shared.sockets(),
            shared.tls(),
            shared.connections());
  }

  /** Starts following the monitor, which must not have ticked yet. */
  void start(MasterMonitor monitor, Ticker checks) {
    SentinelSupport host = new SentinelSupport(clients.sessionContext(), clients.nodeInfo());
    checks.every(
        Duration.ofSeconds(1),
        PeriodicTasks.FALLBACK_PERIOD,
        "measuring the process",
        new BlockingTask(threads, () -> true, host::sample));
    RespServer.Sessions sessions =
        new ProtectedMode(
            Sentinel.following(monitor, settings, host),
            () -> settings.password() != null || tls.requiresClientCertificates(),
            isProtected,
            ConfigKeys.SENTINEL_PASSWORD_FILE,
            DENIED);
    checks.every(
        MasterMonitor.PERIOD,
        PeriodicTasks.IDLE_PERIOD,
        "opening or closing the Sentinel port",
        new BlockingTask(
            threads,
            () -> server == null || monitor.view().isCutOff(),
            () -> check(monitor.view(), sessions)));
  }

  private void check(SentinelView view, RespServer.Sessions sessions) {
    lock.lock();
    try {
      if (server == null
          && !closed
          && clients.hasCurrentUsers()
          && view.hasAnswer()
          && !view.isCutOff()) {
        server = RespServer.start(options, clients.loops(), sessions);
      } else if (server != null && view.isCutOff()) {
        log.warn(
            "closing the Sentinel port until this node reaches the quorum of a shard again: address={}",
            options.address());
        closeServer();
      }
    } catch (IOException e) {
      if (failures.isDue(System.nanoTime())) {
        log.error("cannot open the Sentinel port, retrying: {}", e.getMessage());
      }
    } finally {
      lock.unlock();
    }
  }

  private void closeServer() {
    if (server != null) {
      server.close();
      server = null;
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
    lock.lock();
    try {
      closed = true;
      closeServer();
    } finally {
      lock.unlock();
    }
  }
}
