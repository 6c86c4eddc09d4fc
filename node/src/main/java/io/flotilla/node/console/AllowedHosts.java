package io.flotilla.node.console;

import java.util.Collection;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The Host headers for which the console responds.
 *
 * <p>This prevents DNS rebinding, in which a foreign page points its own name at the node and so
 * reads the console as its own origin. That needs a name, so any IP address is allowed. The port is
 * ignored, because tunnels and containers change it.
 */
public final class AllowedHosts {
  private static final Pattern HEADER = Pattern.compile("(\\[[^\\]]*]|[^:]+)(?::[0-9]{1,5})?");
  private static final Pattern ADDRESS =
      Pattern.compile("[0-9]{1,3}(?:\\.[0-9]{1,3}){3}|\\[[0-9a-f:.]+]");

  private final Set<String> names;

  /** Allows IP addresses, localhost and these names. */
  public AllowedHosts(Collection<String> names) {
    this.names = names.stream().map(AllowedHosts::normalize).collect(Collectors.toSet());
  }

  boolean allows(@Nullable String header) {
    Matcher matcher = HEADER.matcher(header == null ? "" : header);
    if (!matcher.matches()) {
      return false;
    }
    String host = normalize(matcher.group(1));
    return host.equals("localhost") || names.contains(host) || ADDRESS.matcher(host).matches();
  }

  private static String normalize(String name) {
    return (name.endsWith(".") ? name.substring(0, name.length() - 1) : name)
        .toLowerCase(Locale.ROOT);
  }
}
