package io.flotilla.cli.client;

import io.flotilla.proto.admin.Endpoint;
import java.net.IDN;
import java.util.ArrayList;
import java.util.List;

/** A host and a port, as in {@code 127.0.0.1:7300} or {@code [::1]:7300}. */
public record HostPort(String host, int port) {
  /** Parses host:port. Exception messages are suitable for users. */
  public static HostPort parse(String input) {
    String text = input.strip();
    if (text.contains("://") || text.indexOf(',') >= 0) {
      throw new IllegalArgumentException(
          "\"" + text + "\": expected a single host:port, with no URL scheme or commas");
    }
    int colon = text.lastIndexOf(':');
    if (colon <= 0 || colon == text.length() - 1) {
      throw new IllegalArgumentException("\"" + text + "\" is not a valid host:port");
    }
    String host = text.substring(0, colon);
    if (host.startsWith("[") && host.endsWith("]")) {
      host = host.substring(1, host.length() - 1);
    } else if (host.indexOf(':') >= 0) {
      throw new IllegalArgumentException(
          "\"" + text + "\": enclose an IPv6 address in brackets, for example [::1]:7300");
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

  /** Returns the ASCII (IDN) form of a host name, which is used for lookups. */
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

  /** Parses a list separated by commas or whitespace. */
  public static List<HostPort> parseList(String text) {
    List<HostPort> list = new ArrayList<>();
    for (String part : text.strip().split("[,\\s]+", -1)) {
      if (!part.isEmpty()) {
        list.add(parse(part));
      }
    }
    return list;
  }

  public static HostPort of(Endpoint endpoint) {
    return new HostPort(endpoint.getHost(), endpoint.getPort());
  }

  public Endpoint toEndpoint() {
    return Endpoint.newBuilder().setHost(host).setPort(port).build();
  }

  @Override
  public String toString() {
    return host.indexOf(':') >= 0 ? "[" + host + "]:" + port : host + ":" + port;
  }
}
