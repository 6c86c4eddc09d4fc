package io.flotilla.chaos.cluster;

import io.flotilla.testing.launch.LaunchedCluster;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Map;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/**
 * The certificate with which all nodes accept TLS clients. It uses RSA, which costs a node most.
 */
final class NodeCertificate {
  private NodeCertificate() {}

  /** Creates the certificate and its CA, and configures the nodes. */
  static void install(LaunchedCluster cluster) {
    String directory = directory(cluster).toString();
    cluster.succeed("cert", "create-ca", "--certs-dir", directory);
    cluster.succeed(
        "cert", "create-node", "all", "127.0.0.1", "--certs-dir", directory, "--key-type", "rsa");
    cluster.set(
        Map.of(
            "tls.certificate-file", directory + "/node.all.crt",
            "tls.key-file", directory + "/node.all.key",
            "tls.ca-file", directory + "/ca.crt",
            "tls.clients", "accepted"));
  }

  /** Returns a factory without cached sessions that trusts the nodes. */
  static SSLSocketFactory newClientFactory(LaunchedCluster cluster) {
    try (InputStream ca = Files.newInputStream(directory(cluster).resolve("ca.crt"))) {
      KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
      trusted.load(null, null);
      trusted.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(ca));
      TrustManagerFactory trust =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(trusted);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context.getSocketFactory();
    } catch (IOException | GeneralSecurityException e) {
      throw new AssertionError("cannot load the cluster's CA", e);
    }
  }

  private static Path directory(LaunchedCluster cluster) {
    return cluster.directory().resolve("certs");
  }
}
