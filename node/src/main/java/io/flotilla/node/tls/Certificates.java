package io.flotilla.node.tls;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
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
  private volatile Contexts contexts;
  private PemFiles lastRead;
  private String lastError = "";

  Certificates(NodeConfig config) throws ConfigException {
    this.config = config;
    this.lastRead = read(config);
    this.contexts = contextsOf(config, lastRead);
  }

  Contexts current() {
    return contexts;
  }

  /** Reloads the files if they changed. Invalid content is logged once and ignored. */
  synchronized void reloadIfChanged() {
    try {
      PemFiles now = read(config);
      if (!now.equals(lastRead)) {
        lastRead = now;
        contexts = contextsOf(config, now);
        lastError = "";
        log.info(
            "reloaded the TLS files for new connections: certificateExpires={}",
            contexts.expires());
      }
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
        config.fileText(ConfigKeys.TLS_CERTIFICATE_FILE),
        config.fileText(ConfigKeys.TLS_KEY_FILE),
        config.fileText(ConfigKeys.TLS_CA_FILE),
        config.fileText(ConfigKeys.TLS_CLIENT_CA_FILE));
  }

  private static Contexts contextsOf(NodeConfig config, PemFiles files) throws ConfigException {
    ConfigKey<String> file = ConfigKeys.TLS_CERTIFICATE_FILE;
    try {
      List<Certificate> chain = Pem.certificates(files.certificate());
      X509Certificate leaf = (X509Certificate) chain.getFirst();
      file = ConfigKeys.TLS_KEY_FILE;
      KeyStore store = emptyStore();
      store.setKeyEntry(
          "node",
          Pem.key(files.key(), leaf.getPublicKey()),
          new char[0],
          chain.toArray(Certificate[]::new));
      KeyManagerFactory keys =
          KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, new char[0]);
      file = ConfigKeys.TLS_CA_FILE;
      SSLContext forNodes = context(keys, authorities(config.of(file), files.nodeAuthorities()));
      file = ConfigKeys.TLS_CLIENT_CA_FILE;
      SSLContext forClients =
          context(keys, authorities(config.of(file), files.clientAuthorities()));
      return new Contexts(forNodes, forClients, leaf.getNotAfter().toInstant());
    } catch (GeneralSecurityException | IOException e) {
      throw new ConfigException(config.of(file), List.of(file + ": " + e.getMessage()));
    }
  }

  /** Returns no CAs if no file is configured; the host's trust store is never used. */
  private static List<Certificate> authorities(String file, String text)
      throws GeneralSecurityException {
    return file.isEmpty() ? List.of() : Pem.certificates(text);
  }

  private static SSLContext context(KeyManagerFactory keys, List<Certificate> authorities)
      throws GeneralSecurityException, IOException {
    KeyStore trusted = emptyStore();
    for (Certificate authority : authorities) {
      trusted.setCertificateEntry("authority " + trusted.size(), authority);
    }
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }
}
