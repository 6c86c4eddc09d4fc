package io.flotilla.node.tls;

import io.netty.handler.ssl.NotSslRecordException;
import java.nio.channels.ClosedChannelException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * Explains why a TLS handshake failed. The outer exceptions of the JDK and Netty often have no
 * message, or one such as "Unexpected exception".
 */
public final class HandshakeFailures {
  private static final Pattern CERTIFICATE_ALERT =
      Pattern.compile("Received fatal alert: (\\w*certificate\\w*|unknown_ca)");

  /** Bounds the walk, because causes can form a cycle. */
  private static final int MAX_CAUSES = 16;

  private HandshakeFailures() {}

  /** Returns the reason for the log. It never contains bytes that the remote side sent. */
  public static String describe(Throwable failure) {
    return "TLS handshake failed: "
        + switch (root(failure)) {
          case ClosedChannelException e -> "the connection was closed before it completed";
          case NotSslRecordException e -> "the remote side does not use TLS";
          case CertificateExpiredException e -> "the remote certificate has expired";
          case CertificateNotYetValidException e -> "the remote certificate is not valid yet";
          case CertPathBuilderException e -> "the remote certificate is not signed by a trusted CA";
          default -> explain(rootMessage(failure));
        };
  }

  private static String explain(String message) {
    if (message.contains("certificate_required") && message.contains("Received")) {
      return "the remote side requires a certificate";
    }
    return CERTIFICATE_ALERT
        .matcher(message)
        .results()
        .map(alert -> "the remote side rejected this node's certificate (" + alert.group(1) + ")")
        .findFirst()
        .orElse(message);
  }

  /** Returns the message of the innermost cause, or its class if it has none. */
  static String rootMessage(Throwable failure) {
    Throwable root = root(failure);
    return Objects.requireNonNullElse(root.getMessage(), root.getClass().getSimpleName());
  }

  private static Throwable root(Throwable failure) {
    Throwable root = failure;
    for (int i = 0; i < MAX_CAUSES && root.getCause() != null; i++) {
      root = root.getCause();
    }
    return root;
  }
}
