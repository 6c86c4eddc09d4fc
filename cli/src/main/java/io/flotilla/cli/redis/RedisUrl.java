package io.flotilla.cli.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.text.Choices;
import java.net.URLDecoder;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A source's address: {@code HOST[:PORT]}, or a URL as client libraries accept it, {@code
 * redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE][?OPTIONS]}. Neither {@link #toString} nor an
 * error repeats the credentials.
 *
 * @param user empty for the default user
 * @param password empty for none
 * @param database 0 if the URL names none
 */
public record RedisUrl(HostPort address, boolean tls, String user, String password, long database) {
  private static final int DEFAULT_PORT = 6379;

  private static final Pattern FORM =
      Pattern.compile(
          "(?i)(?:(?:redis|valkey|tcp|(?<tls>rediss|valkeys|tls))://(?:(?<login>.*)@)?|(?!\\d+$))"
              + "(?<host>\\[[0-9a-f:.]+]|[^\\s:/?#@]+)(?::(?<port>\\d{1,5}))?"
              + "(?:/(?<database>\\d{1,9})?)?(?:\\?(?<options>[^#]*))?");

  /** Options that only tune a client library, in lower case and without separators. */
  private static final Pattern IGNORED_OPTION =
      Pattern.compile(
          ".*(timeout|pool|retry|retries|keepalive|idle).*|protocol|family|(client|connection)?name"
              + "|encoding|decoderesponses|healthcheckinterval|maxconnections|");

  public RedisUrl(HostPort address, boolean tls, String user, String password) {
    this(address, tls, user, password, 0);
  }

  /** Parses the URL of a server with another {@linkplain Connector#role role} than "source". */
  public static RedisUrl parse(String text, String role) {
    try {
      return parse(text);
    } catch (CliException e) { // The message has no part of the input.
      throw new CliException(e.exitCode(), e.reason(), e.userMessage().replace("source", role), e);
    }
  }

  public static RedisUrl parse(String text) {
    Matcher url = FORM.matcher(text.strip());
    if (!url.matches()) {
      throw invalid("expected HOST:PORT, redis://HOST:PORT, or rediss://HOST:PORT for TLS");
    }
    boolean tls = url.group("tls") != null;
    String database = url.group("database");
    for (String option : Objects.requireNonNullElse(url.group("options"), "").split("&", -1)) {
      String[] parts = option.toLowerCase(Locale.ROOT).split("=", 2);
      String name = parts[0].replaceAll("[-_]", "");
      String value = parts.length == 2 ? parts[1] : "";
      switch (name) {
        case "db", "database" -> {
          if (!value.matches("\\d{1,9}") || (database != null && !database.equals(value))) {
            throw invalid("expected one database number");
          }
          database = value;
        }
        case "ssl", "tls" -> tls |= requestsTls(value);
        default -> requireIgnorable(name, value);
      }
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
    if (login.matches("(?i).*\\?(.*&)?[a-z_-]*(name|user|password)=.*")) {
      // The rest of the option would be taken for the host, and receive the password.
      throw invalid("write an @ in an option as %40");
    }
    int colon = login.indexOf(':');
    return new RedisUrl(
        address,
        tls,
        decode(login.substring(0, Math.max(0, colon))),
        decode(login.substring(colon + 1)),
        database == null ? 0 : Long.parseLong(database));
  }

  private static boolean requestsTls(String value) {
    try {
      return Choices.bool(value);
    } catch (IllegalArgumentException e) {
      throw invalid("the options ssl and tls must be true or false");
    }
  }

  private static void requireIgnorable(String name, String value) {
    if (name.matches("user(name)?|pass(word)?")) {
      throw invalid(
          "give credentials as redis://USER:PASSWORD@HOST, or use --source-password-file");
    }
    if (name.matches("(ssl|tls).*")) {
      if (!(name.equals("sslcertreqs") && value.endsWith("required"))) {
        throw invalid(
            "replace its TLS options with --source-cacert, --source-cert and --source-key");
      }
    } else if (!IGNORED_OPTION.matcher(name).matches()) {
      throw invalid("it has an unknown option; remove the part from the ? on");
    }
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
