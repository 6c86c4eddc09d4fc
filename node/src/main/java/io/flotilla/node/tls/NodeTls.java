package io.flotilla.node.tls;

import io.flotilla.node.config.ClientCertificates;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.TlsMode;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/** The TLS of all of a node's ports, as its settings say. Any thread. */
public final class NodeTls {
  private final NodeConfig config;
  private final @Nullable Certificates certificates;
  private final Rejections rejections = new Rejections();

  /** Reads the files, if any are named. */
  public NodeTls(NodeConfig config) throws ConfigException {
    this.config = config;
    this.certificates =
        config.of(Keys.TLS_CERTIFICATE_FILE).isEmpty() ? null : new Certificates(config);
  }

  /** For Redis clients. */
  public PortTls clients() {
    return port(
        config.of(Keys.TLS_CLIENTS),
        Certificates.Contexts::forClients,
        config.of(Keys.TLS_AUTH_CLIENTS));
  }

  /**
   * For the raft and peer ports. Names are not compared, since nodes move: the authority says who
   * is one.
   */
  public PortTls peers() {
    return port(config.of(Keys.TLS_NODES), Certificates.Contexts::forNodes, ClientCertificates.YES);
  }

  /** For the admin port, whose callers show the token. */
  public PortTls admin() {
    return port(
        config.of(Keys.TLS_NODES), Certificates.Contexts::forNodes, ClientCertificates.NO, "h2");
  }

  /** For metrics and health; null if they are plain. */
  public @Nullable SSLContext http() {
    Certificates own = certificates;
    return own != null && config.of(Keys.TLS_HTTP)
        ? new RenewedContext(() -> own.current().forClients())
        : null;
  }

  /** Whether no Redis client gets in without a certificate. */
  public boolean knowsItsClients() {
    return config.of(Keys.TLS_CLIENTS) == TlsMode.REQUIRED
        && config.of(Keys.TLS_AUTH_CLIENTS) == ClientCertificates.YES;
  }

  /** Reads the files again; called now and then. */
  public void look() {
    if (certificates != null) {
      certificates.look();
    }
  }

  /** When the certificate in use expires, Unix seconds; 0 if there is none. */
  public long expiresSeconds() {
    return certificates == null ? 0 : certificates.current().expires().getEpochSecond();
  }

  /** How many connections were closed for being plain, or for a handshake that failed. */
  public long rejected() {
    return rejections.count();
  }

  private PortTls port(
      TlsMode mode,
      Function<Certificates.Contexts, SSLContext> which,
      ClientCertificates callers,
      String... protocols) {
    Certificates own = certificates;
    if (own == null || mode == TlsMode.OFF) {
      return PortTls.PLAIN;
    }
    return new EncryptedPort(
        mode,
        rejections,
        connects -> {
          SSLEngine engine = which.apply(own.current()).createSSLEngine();
          engine.setUseClientMode(connects);
          SSLParameters parameters = engine.getSSLParameters();
          parameters.setProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
          parameters.setApplicationProtocols(protocols);
          switch (callers) {
            case YES -> parameters.setNeedClientAuth(true);
            case OPTIONAL -> parameters.setWantClientAuth(true);
            case NO -> {}
          }
          engine.setSSLParameters(parameters);
          return engine;
        });
  }
}
