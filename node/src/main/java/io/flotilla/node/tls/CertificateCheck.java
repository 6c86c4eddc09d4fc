package io.flotilla.node.tls;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Checks that other nodes would accept this node's certificate.
 *
 * <p>A handshake of the node with itself, in memory, decides. It applies exactly the rules that a
 * peer applies, including the JDK's limits on algorithms and key sizes. The certificate is examined
 * only to explain a failure.
 */
final class CertificateCheck {
  private static final String SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
  private static final String CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";
  private static final String ANY_USAGE = "2.5.29.37.0";
  private static final String REISSUE =
      "issue a new one, for example with `flotilla cert create-node`";

  /** Holds all messages that one side sends in a row; the JDK limits each to 32 KiB. */
  private static final int BUFFER_BYTES = 128 << 10;

  /** A handshake needs about twenty steps on each side. */
  private static final int MAX_STEPS = 1_000;

  private CertificateCheck() {}

  /** Returns why the certificate is not valid at this time, or null if it is. */
  static @Nullable String validityProblem(X509Certificate certificate, Instant now) {
    String name = "the certificate " + certificate.getSubjectX500Principal();
    Instant from = certificate.getNotBefore().toInstant();
    Instant until = certificate.getNotAfter().toInstant();
    if (now.isAfter(until)) {
      return name + " expired at " + until + "; " + REISSUE;
    }
    return now.isBefore(from)
        ? name + " is not valid before " + from + "; check this host's clock"
        : null;
  }

  /** Throws, with the reason, if a node with the same context would reject this chain. */
  static void requireUsableBetweenNodes(
      List<X509Certificate> chain,
      List<X509Certificate> authorities,
      SSLContext context,
      Instant now)
      throws GeneralSecurityException {
    try {
      handshake(context);
    } catch (SSLException e) {
      throw new GeneralSecurityException(
          "other nodes would reject this certificate: " + explain(chain, authorities, now, e), e);
    }
  }

  private static String explain(
      List<X509Certificate> chain,
      List<X509Certificate> authorities,
      Instant now,
      SSLException failure)
      throws GeneralSecurityException {
    X509Certificate leaf = chain.getFirst();
    List<String> usages = leaf.getExtendedKeyUsage();
    if (usages != null && !usages.contains(ANY_USAGE)) {
      boolean server = usages.contains(SERVER_AUTH);
      boolean client = usages.contains(CLIENT_AUTH);
      if (!server || !client) {
        return "its extended key usage lacks "
            + (server ? "clientAuth" : client ? "serverAuth" : "serverAuth and clientAuth")
            + ", but a node is both a server and a client of its peers; "
            + REISSUE;
      }
    }
    boolean[] keyUsage = leaf.getKeyUsage();
    if (keyUsage != null && !keyUsage[0]) {
      return "its key usage lacks digitalSignature; " + REISSUE;
    }
    if (chain.stream().noneMatch(certificate -> isSignedByAny(certificate, authorities))) {
      return "it is not signed by a CA in tls.ca-file (its issuer is "
          + leaf.getIssuerX500Principal()
          + "); add the CA to that file, and any intermediate certificates to this one";
    }
    return Stream.concat(
            chain.stream().flatMap(c -> Stream.ofNullable(validityProblem(c, now))),
            Stream.of(HandshakeFailures.rootMessage(failure) + "; " + REISSUE))
        .findFirst()
        .orElseThrow();
  }

  private static boolean isSignedByAny(
      X509Certificate certificate, List<X509Certificate> authorities) {
    return authorities.stream().anyMatch(authority -> isSignedBy(certificate, authority));
  }

  private static boolean isSignedBy(X509Certificate certificate, X509Certificate authority) {
    try {
      certificate.verify(authority.getPublicKey());
      return true;
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  private static void handshake(SSLContext context) throws SSLException {
    SSLEngine client = context.createSSLEngine();
    client.setUseClientMode(true);
    SSLEngine server = context.createSSLEngine();
    server.setUseClientMode(false);
    server.setNeedClientAuth(true);
    client.beginHandshake();
    server.beginHandshake();
    ByteBuffer toServer = ByteBuffer.allocate(BUFFER_BYTES);
    ByteBuffer toClient = ByteBuffer.allocate(BUFFER_BYTES);
    ByteBuffer plaintext = ByteBuffer.allocate(BUFFER_BYTES);
    for (int i = 0; i < MAX_STEPS; i++) {
      boolean clientDone = step(client, toClient, toServer, plaintext);
      boolean serverDone = step(server, toServer, toClient, plaintext);
      if (clientDone && serverDone) {
        return;
      }
    }
    throw new SSLException("the handshake does not complete");
  }

  /** Performs the engine's next step; returns whether its handshake had already ended. */
  private static boolean step(SSLEngine engine, ByteBuffer in, ByteBuffer out, ByteBuffer plaintext)
      throws SSLException {
    HandshakeStatus status = engine.getHandshakeStatus();
    switch (status) {
      case NEED_TASK -> engine.getDelegatedTask().run();
      case NEED_WRAP -> engine.wrap(ByteBuffer.allocate(0), out);
      case NEED_UNWRAP, NEED_UNWRAP_AGAIN -> {
        engine.unwrap(in.flip(), plaintext);
        in.compact();
      }
      case FINISHED, NOT_HANDSHAKING -> {}
    }
    return status == HandshakeStatus.NOT_HANDSHAKING;
  }
}
