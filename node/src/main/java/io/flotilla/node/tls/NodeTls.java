package io.flotilla.node.tls;

import io.flotilla.node.config.ClientCertificates;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.TlsMode;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.work.WorkQueue;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/** The TLS setup of all of a node's ports, according to its configuration. Thread-safe. */
public final class NodeTls {
  /** A waiting handshake costs only its memory, so this is as large as a burst of clients. */
  private static final int MAX_QUEUED_HANDSHAKES = 10_000;

  private final NodeConfig config;
  private final MemoryPool pool;
  private final @Nullable Certificates certificates;
  private final TlsRejections rejections = new TlsRejections();

  // No kind of caller waits behind the handshakes of another.
  private final WorkQueue clientHandshakes = newQueue("client");
  private final WorkQueue peerHandshakes = newQueue("peer");
  private final WorkQueue adminHandshakes = newQueue("admin");

  /** Reads the TLS files, if any are configured, and checks that other nodes would accept them. */
  public NodeTls(NodeConfig config, MemoryPool pool) throws ConfigException {
    this.config = config;
    this.pool = pool;
    this.certificates =
        config.of(ConfigKeys.TLS_CERTIFICATE_FILE).isEmpty()
            ? null
            : new Certificates(config, InstantSource.system());
  }

  private static WorkQueue newQueue(String callers) {
    return new WorkQueue("tls-" + callers, WorkQueue.halfOfCores(), MAX_QUEUED_HANDSHAKES)
        .servesNewestFirstAfter(Duration.ofMillis(100));
  }

  /** Returns the TLS setup of the Redis client port. */
  public PortTls clients() {
    return port(
        config.of(ConfigKeys.TLS_CLIENTS),
        clientHandshakes,
        MemoryUse.HANDSHAKES,
        Certificates.Contexts::forClients,
        config.of(ConfigKeys.TLS_AUTH_CLIENTS));
  }

  /**
   * Returns the TLS setup of the Raft and peer ports. Host names are not verified, because node
   * addresses change; the CA alone identifies nodes.
   */
  public PortTls peers() {
    return port(
        config.of(ConfigKeys.TLS_NODES),
        peerHandshakes,
        MemoryUse.PEER_HANDSHAKES,
        Certificates.Contexts::forNodes,
        ClientCertificates.YES);
  }

  /** Returns the TLS setup of the admin port, whose callers authenticate with the token. */
  public PortTls admin() {
    return port(
        config.of(ConfigKeys.TLS_NODES),
        adminHandshakes,
        MemoryUse.ADMIN_HANDSHAKES,
        Certificates.Contexts::forNodes,
        ClientCertificates.NO,
        "h2");
  }

  /** Returns the context for the metrics and health endpoints, or null if they use plain HTTP. */
  public @Nullable SSLContext http() {
    Certificates loaded = certificates;
    return loaded != null && config.of(ConfigKeys.TLS_HTTP)
        ? new ReloadingSslContext(() -> loaded.current().forClients())
        : null;
  }

  /** Whether every Redis client must present a certificate. */
  public boolean requiresClientCertificates() {
    return config.of(ConfigKeys.TLS_CLIENTS) == TlsMode.REQUIRED
        && config.of(ConfigKeys.TLS_AUTH_CLIENTS) == ClientCertificates.YES;
  }

  /** Reloads the files if they changed. Called periodically. */
  public void reloadIfChanged() {
    if (certificates != null) {
      certificates.reloadIfChanged();
    }
  }

  public boolean hasCertificates() {
    return certificates != null;
  }

  /**
   * Returns the expiration time of the current certificate in Unix seconds, or 0 if there is none.
   */
  public long expiresSeconds() {
    return certificates == null ? 0 : certificates.current().expires().getEpochSecond();
  }

  /** Returns the number of connections closed for using plaintext or failing the handshake. */
  public long rejected() {
    return rejections.count();
  }

  private PortTls port(
      TlsMode mode,
      WorkQueue handshakes,
      MemoryUse use,
      Function<Certificates.Contexts, SSLContext> contextSelector,
      ClientCertificates clientAuth,
      String... protocols) {
    Certificates loaded = certificates;
    if (loaded == null || mode == TlsMode.OFF) {
      return PortTls.PLAIN;
    }
    return new TlsPort(
        mode,
        rejections,
        clientMode -> {
          SSLEngine engine = contextSelector.apply(loaded.current()).createSSLEngine();
          engine.setUseClientMode(clientMode);
          SSLParameters parameters = engine.getSSLParameters();
          parameters.setProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
          parameters.setApplicationProtocols(protocols);
          switch (clientAuth) {
            case YES -> parameters.setNeedClientAuth(true);
            case OPTIONAL -> parameters.setWantClientAuth(true);
            case NO -> {}
          }
          engine.setSSLParameters(parameters);
          return engine;
        },
        handshakes,
        () -> pool.open(use));
  }
}
