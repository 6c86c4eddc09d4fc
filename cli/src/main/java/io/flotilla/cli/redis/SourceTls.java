package io.flotilla.cli.redis;

import io.flotilla.cli.cert.CertificateFile;
import io.flotilla.cli.cert.PrivateKeyFile;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/** Builds the TLS configuration for a source from PEM files. */
public final class SourceTls {
  private SourceTls() {}

  /**
   * Returns a factory for TLS sockets.
   *
   * @param role see {@link Connector}
   * @param authorities the trusted CAs; null for those of the JDK
   * @param certificate the client's certificate chain, if the source requires one
   * @param key its private key; null if it is in the certificate's file
   */
  public static SSLSocketFactory sockets(
      String role, @Nullable Path authorities, @Nullable Path certificate, @Nullable Path key) {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(
          certificate == null ? null : identity(role, certificate, key == null ? certificate : key),
          authorities == null ? null : trust(role, authorities),
          null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException | IOException e) {
      throw new CliException(
          ExitCode.USAGE,
          reason(role),
          "Cannot use the " + role + "'s TLS files: " + e.getMessage() + ".",
          e);
    }
  }

  private static String reason(String role) {
    return "bad-" + role + "-tls";
  }

  private static TrustManager[] trust(String role, Path file)
      throws GeneralSecurityException, IOException {
    KeyStore store = emptyStore();
    for (X509Certificate authority : CertificateFile.readServerAuthorities(file, reason(role))) {
      store.setCertificateEntry("ca" + store.size(), authority);
    }
    TrustManagerFactory factory =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private static KeyManager[] identity(String role, Path certificate, Path keyFile)
      throws GeneralSecurityException, IOException {
    X509Certificate[] chain =
        CertificateFile.read(certificate, reason(role)).toArray(X509Certificate[]::new);
    PrivateKey key =
        PrivateKeyFile.read(
            keyFile,
            problem ->
                new CliException(
                    ExitCode.USAGE,
                    reason(role),
                    "Cannot read a key from "
                        + keyFile
                        + ": "
                        + problem
                        + ". Check --"
                        + role
                        + "-key."));
    KeyStore store = emptyStore();
    store.setKeyEntry("client", key, new char[0], chain);
    KeyManagerFactory factory =
        KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, new char[0]);
    return factory.getKeyManagers();
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    return store;
  }
}
