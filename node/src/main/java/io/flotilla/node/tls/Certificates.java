package io.flotilla.node.tls;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.TlsFiles;
import io.flotilla.node.config.TlsMode;
import io.flotilla.proto.pem.PemCertificate;
import io.flotilla.proto.pem.PemCertificate.Use;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's certificate and trusted CAs, from the last valid version of their files.
 *
 * <p>Files are compared by content, because Kubernetes renews them by swapping a symlink and a copy
 * may keep its timestamp. Each change creates new contexts, so a session that relied on a removed
 * CA cannot be resumed. Thread-safe.
 */
final class Certificates {
  private static final Logger log = LoggerFactory.getLogger(Certificates.class);

  private record PemFiles(
      String certificate, String key, String nodeAuthorities, String clientAuthorities) {}

  /** Both contexts present the same certificate but trust different CAs. */
  record Contexts(SSLContext forNodes, SSLContext forClients, Instant expires) {}

  private final NodeConfig config;
  private final InstantSource clock;
  private volatile Contexts contexts;
  private PemFiles loaded;
  private String lastError = "";

  Certificates(NodeConfig config, InstantSource clock) throws ConfigException {
    this.config = config;
    this.clock = clock;
    this.loaded = read(config);
    this.contexts = contextsOf(loaded, /* reloading= */ false);
  }

  Contexts current() {
    return contexts;
  }

  /**
   * Reloads the files if they changed. Invalid content is logged once and checked again at each
   * call, because a certificate may become valid.
   */
  synchronized void reloadIfChanged() {
    try {
      PemFiles now = read(config);
      if (!now.equals(loaded)) {
        contexts = contextsOf(now, /* reloading= */ true);
        loaded = now;
        log.info(
            "reloaded the TLS files for new connections: certificateExpires={}",
            contexts.expires());
      }
      lastError = "";
    } catch (ConfigException e) {
      String error = String.valueOf(e.getMessage());
      if (!error.equals(lastError)) {
        lastError = error;
        log.warn(
            "cannot reload the TLS files, keeping the current certificates until the files"
                + " are fixed: cause={}",
            error);
      }
    }
  }

  private static PemFiles read(NodeConfig config) throws ConfigException {
    return new PemFiles(
        TlsFiles.read(config, ConfigKeys.TLS_CERTIFICATE_FILE),
        TlsFiles.read(config, ConfigKeys.TLS_KEY_FILE),
        TlsFiles.read(config, ConfigKeys.TLS_CA_FILE),
        TlsFiles.read(config, ConfigKeys.TLS_CLIENT_CA_FILE));
  }

  private Contexts contextsOf(PemFiles files, boolean reloading) throws ConfigException {
    ConfigKey<String> file = ConfigKeys.TLS_CERTIFICATE_FILE;
    try {
      List<X509Certificate> certificates = Pem.certificates(files.certificate());
      file = ConfigKeys.TLS_KEY_FILE;
      NodeIdentity identity = NodeIdentity.of(certificates, files.key());
      file = ConfigKeys.TLS_CA_FILE;
      List<String> ignored = new ArrayList<>();
      List<X509Certificate> nodeAuthorities =
          authorities(file, files.nodeAuthorities(), List.of(Use.values()), ignored);
      SSLContext forNodes = context(identity, nodeAuthorities);
      file = ConfigKeys.TLS_CLIENT_CA_FILE;
      SSLContext forClients =
          context(
              identity,
              authorities(file, files.clientAuthorities(), List.of(Use.CLIENT_AUTH), ignored));
      file = ConfigKeys.TLS_CERTIFICATE_FILE;
      boolean betweenNodes = config.of(ConfigKeys.TLS_NODES) != TlsMode.OFF;
      String invalid = CertificateCheck.validityProblem(identity.leaf(), clock.instant());
      if (invalid != null) {
        // Peers do not check the dates of a certificate that is itself in their CA file.
        if (reloading || (betweenNodes && !nodeAuthorities.contains(identity.leaf()))) {
          throw new GeneralSecurityException(invalid);
        }
        // The node can still replicate, and the other nodes may need it for their quorum.
        log.warn(
            "TLS clients will reject this node's certificate: file={} cause={}",
            config.of(file),
            invalid);
      }
      if (betweenNodes) {
        CertificateCheck.requireUsableBetweenNodes(
            identity.chain(), nodeAuthorities, forNodes, clock.instant());
      }
      if (!ignored.isEmpty()) {
        log.warn(
            "ignoring CAs whose trust settings exclude their use: authorities={}. To trust one, remove"
                + " its settings with `openssl x509`",
            ignored);
      }
      return new Contexts(forNodes, forClients, identity.leaf().getNotAfter().toInstant());
    } catch (GeneralSecurityException | IOException e) {
      throw new ConfigException(config.of(file), List.of(file + ": " + e.getMessage()));
    }
  }

  /**
   * Returns the CAs that are trusted for all these uses, and describes the others in {@code
   * ignored}. Returns none if no file is configured; the host's trust store is never used.
   */
  private List<X509Certificate> authorities(
      ConfigKey<String> file, String text, List<Use> uses, List<String> ignored)
      throws GeneralSecurityException {
    if (config.of(file).isEmpty()) {
      return List.of();
    }
    List<X509Certificate> trusted = new ArrayList<>();
    for (PemCertificate block : Pem.blocks(text)) {
      if (block.uses().containsAll(uses)) {
        trusted.add(block.certificate());
      } else {
        ignored.add(block.certificate().getSubjectX500Principal() + " in " + file);
      }
    }
    if (trusted.isEmpty()) {
      throw new GeneralSecurityException(
          "the trust settings of every certificate exclude this use; use another CA, or remove the"
              + " settings with `openssl x509`");
    }
    return trusted;
  }

  private static SSLContext context(NodeIdentity identity, List<X509Certificate> authorities)
      throws GeneralSecurityException, IOException {
    KeyStore trusted = emptyStore();
    for (X509Certificate authority : authorities) {
      trusted.setCertificateEntry("authority " + trusted.size(), authority);
    }
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(new KeyManager[] {identity}, trust.getTrustManagers(), null);
    return context;
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }
}
