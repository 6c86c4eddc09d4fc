package io.flotilla.node.audit;

import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One action. No field has a key's value, a setting's value or a secret.
 *
 * @param identity an ACL user or the name of an admin token; empty if the caller has proved none
 * @param address the caller's host and port
 * @param action a Redis command, or a method of the admin port
 * @param target the names that the action concerns, if any
 * @param outcome {@code ok}, {@code started}, {@code not-run}, {@code unknown}, or an error's code
 */
public record AuditRecord(
    String identity, String address, String action, String target, String outcome) {
  /** Longer text is cut. */
  public static final int MAX_CHARS = 128;

  private static final Set<String> REFUSALS =
      Set.of("NOAUTH", "WRONGPASS", "NOPERM", "UNAUTHENTICATED", "PERMISSION_DENIED");

  public AuditRecord {
    identity = shorten(identity);
    target = shorten(target);
  }

  /** Formats a caller's address, without a lookup of its name. */
  public static String addressOf(@Nullable SocketAddress caller) {
    return caller instanceof InetSocketAddress socket
        ? socket.getHostString() + ":" + socket.getPort()
        : "";
  }

  /** Drops what may be a value or a password, after a mistake in quoting or a forgotten name. */
  public static String nameIn(String argument) {
    return argument.replaceFirst("(?s)(^[<>#!]|[\\s=]).*", "");
  }

  private static String shorten(String text) {
    if (text.length() <= MAX_CHARS) {
      return text;
    }
    boolean splitsPair = Character.isHighSurrogate(text.charAt(MAX_CHARS - 4));
    return text.substring(0, MAX_CHARS - (splitsPair ? 4 : 3)) + "...";
  }

  boolean isRefusal() {
    return REFUSALS.contains(outcome);
  }

  String host() {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }
}
