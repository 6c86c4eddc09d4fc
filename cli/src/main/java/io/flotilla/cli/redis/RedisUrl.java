package io.flotilla.cli.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import java.net.URLDecoder;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A URL of the form {@code redis[s]://[[USER]:PASSWORD@]HOST[:PORT]}. Neither {@link #toString} nor
 * an error repeats the credentials.
 *
 * @param user empty for the default user
 * @param password empty for none
 */
public record RedisUrl(HostPort address, boolean tls, String user, String password) {
  private static final int DEFAULT_PORT = 6379;

  private static final Pattern FORM =
      Pattern.compile(
          "(?i)redis(?<tls>s)?://(?:(?<login>.*)@)?(?<host>\\[[0-9a-f:.]+]|[^\\s:/?#@]+)"
              + "(?::(?<port>\\d{1,5}))?(?:/(?<database>\\d*))?");

  public static RedisUrl parse(String text) {
    Matcher url = FORM.matcher(text.strip());
    if (!url.matches()) {
      throw invalid("expected redis://HOST:PORT, or rediss://HOST:PORT for TLS");
    }
    String database = url.group("database");
    if (database != null && !database.matches("0?")) {
      throw invalid("select databases with --database or --keep-databases instead of a path");
    }
    HostPort address;
    try {
      address =
          HostPort.parse(
              url.group("host")
                  + ":"
                  + Objects.requireNonNullElse(url.group("port"), "" + DEFAULT_PORT));
    } catch (IllegalArgumentException e) {
      throw invalid("expected a host name and a port between 1 and 65535");
    }
    // As in redis-cli, a login without a colon is a password.
    String login = Objects.requireNonNullElse(url.group("login"), "");
    int colon = login.indexOf(':');
    return new RedisUrl(
        address,
        url.group("tls") != null,
        decode(login.substring(0, Math.max(0, colon))),
        decode(login.substring(colon + 1)));
  }

  private static String decode(String text) {
    try {
      return URLDecoder.decode(text.replace("+", "%2B"), UTF_8);
    } catch (IllegalArgumentException e) {
      throw invalid("write a % in the user or password as %25");
    }
  }

  private static CliException invalid(String problem) {
    return new CliException(ExitCode.USAGE, "bad-url", "Invalid source URL: " + problem + ".");
  }

  @Override
  public String toString() {
    return (tls ? "rediss://" : "redis://") + address;
  }
}
