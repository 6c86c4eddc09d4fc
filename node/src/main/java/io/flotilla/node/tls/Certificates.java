package io.flotilla.node.tls;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.Key;
import io.flotilla.node.config.Keys;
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
 * What a node shows and whom it trusts, as its files said when they last made sense.
 *
 * <p>Files are compared by content: Kubernetes renews them by turning a link, and a copy may keep
 * its time. Each change makes new contexts, so no session is resumed that a withdrawn authority
 * vouched for. Any thread.
 */
final class Certificates {
  private static final Logger log = LoggerFactory.getLogger(Certificates.class);

  private record Texts(
      String certificate, String key, String nodeAuthorities, String clientAuthorities) {}

  /** Both show the same certificate, and trust different authorities. */
  record Contexts(SSLContext forNodes, SSLContext forClients, Instant expires) {}

  private final NodeConfig config;
  private volatile Contexts contexts;
  private Texts seen;
  private String told = "";

  Certificates(NodeConfig config) throws ConfigException {
    this.config = config;
    this.seen = read(config);
    this.contexts = contextsOf(config, seen);
  }

  Contexts current() {
    return contexts;
  }

  /** Takes files that have changed; what makes no sense is logged once, and changes nothing. */
  synchronized void look() {
    try {
      Texts now = read(config);
      if (!now.equals(seen)) {
        seen = now;
        contexts = contextsOf(config, now);
        told = "";
        log.info(
            "new connections use the new files of TLS; the certificate expires at {}",
            contexts.expires());
      }
    } catch (ConfigException e) {
      String why = String.valueOf(e.getMessage());
      if (!why.equals(told)) {
        told = why;
        log.warn("the certificates in use stay: {}", why);
      }
    }
  }

  private static Texts read(NodeConfig config) throws ConfigException {
    return new Texts(
        config.fileText(Keys.TLS_CERTIFICATE_FILE),
        config.fileText(Keys.TLS_KEY_FILE),
        config.fileText(Keys.TLS_CA_FILE),
        config.fileText(Keys.TLS_CLIENT_CA_FILE));
  }

  private static Contexts contextsOf(NodeConfig config, Texts texts) throws ConfigException {
    Key<String> file = Keys.TLS_CERTIFICATE_FILE;
    try {
      List<Certificate> chain = Pem.certificates(texts.certificate());
      X509Certificate own = (X509Certificate) chain.getFirst();
      file = Keys.TLS_KEY_FILE;
      KeyStore store = emptyStore();
      store.setKeyEntry(
          "node",
          Pem.key(texts.key(), own.getPublicKey()),
          new char[0],
          chain.toArray(Certificate[]::new));
      KeyManagerFactory keys =
          KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, new char[0]);
      file = Keys.TLS_CA_FILE;
      SSLContext forNodes = context(keys, authorities(config.of(file), texts.nodeAuthorities()));
      file = Keys.TLS_CLIENT_CA_FILE;
      SSLContext forClients =
          context(keys, authorities(config.of(file), texts.clientAuthorities()));
      return new Contexts(forNodes, forClients, own.getNotAfter().toInstant());
    } catch (GeneralSecurityException | IOException e) {
      throw new ConfigException(config.of(file), List.of(file + ": " + e.getMessage()));
    }
  }

  /** None where no file is named: never those that the machine trusts. */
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
