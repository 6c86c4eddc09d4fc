package io.flotilla.node.config;

import java.net.IDN;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.regex.Pattern;

/** A host name or address and a port, as in {@code 127.0.0.1:7000} or {@code [::1]:7000}. */
public record HostPort(String host, int port) {
  private static final Pattern LOOPBACK = Pattern.compile("127(\\.[0-9]{1,3}){1,3}");

  /** Parses {@code host:port}. The exception message is suitable for users. */
  public static HostPort parse(String input) {
    String text = input.strip();
    if (text.contains("://") || text.indexOf(',') >= 0) {
      throw new IllegalArgumentException(
          "\"" + text + "\": expected a single host:port, without a scheme or list");
    }
    int colon = text.lastIndexOf(':');
    if (colon <= 0 || colon == text.length() - 1) {
      throw new IllegalArgumentException("\"" + text + "\" is not host:port");
    }
    String host = text.substring(0, colon);
    if (host.startsWith("[") && host.endsWith("]")) {
      host = host.substring(1, host.length() - 1);
    } else if (host.indexOf(':') >= 0) {
      throw new IllegalArgumentException(
          "\"" + text + "\": IPv6 addresses must be in brackets, as in [::1]:7000");
    }
    int port;
    try {
      port = Integer.parseInt(text.substring(colon + 1));
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException("\"" + text + "\": the port is not a number", e);
    }
    if (host.isEmpty() || port < 1 || port > 65535) {
      throw new IllegalArgumentException("\"" + text + "\": the port must be between 1 and 65535");
    }
    return new HostPort(asciiName(host), port);
  }

  /**
   * Returns the ASCII form used for DNS lookups; internationalized names are converted to Punycode.
   */
  private static String asciiName(String host) {
    if (!host.matches("[^\\s/@?#%\\[\\]]+")) {
      throw new IllegalArgumentException("\"" + host + "\" is not a valid host name");
    }
    try {
      return host.chars().allMatch(c -> c < 0x80) ? host : IDN.toASCII(host);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("\"" + host + "\" is not a valid host name", e);
    }
  }

  /** Whether this is a wildcard address, which can be bound but not connected to. */
  public boolean isWildcard() {
    return host.equals("0.0.0.0") || host.equals("::") || host.equals("*");
  }

  /** Whether this is a loopback address. */
  public boolean isLoopback() {
    if (host.indexOf(':') < 0) {
      return host.equalsIgnoreCase("localhost") || LOOPBACK.matcher(host).matches();
    }
    InetAddress address = bindAddress().getAddress(); // a literal address, so no DNS lookup
    return address != null && address.isLoopbackAddress();
  }

  /** Returns the socket address to bind to. */
  public InetSocketAddress bindAddress() {
    return host.equals("*") ? new InetSocketAddress(port) : new InetSocketAddress(host, port);
  }

  @Override
  public String toString() {
    return host.indexOf(':') >= 0 ? "[" + host + "]:" + port : host + ":" + port;
  }
}
