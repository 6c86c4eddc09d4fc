package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisUrl;
import io.flotilla.cli.redis.SentinelOptions;
import io.flotilla.cli.redis.SourceTls;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The URL, credentials and TLS files of a Redis to follow. */
final class SourceOptions {
  private static final int MAX_PASSWORD_FILE_BYTES = 16 << 10;

  @Parameters(
      index = "0",
      paramLabel = "URL",
      description =
          "The master, a Sentinel, or any node of a Redis Cluster: HOST:PORT, redis://HOST:PORT, or rediss://HOST:PORT for TLS.")
  private String url = "";

  @Option(
      names = "--source-user",
      paramLabel = "NAME",
      description =
          "ACL user at the source. Default: the user in the URL, or FLOTILLA_SOURCE_USER.")
  private @Nullable String user;

  @Option(
      names = "--source-password-file",
      paramLabel = "FILE",
      description =
          "File whose first line is the source's password. Default: the password in the URL, or FLOTILLA_SOURCE_PASSWORD.")
  private @Nullable Path passwordFile;

  @Option(
      names = "--source-cacert",
      paramLabel = "FILE",
      description =
          "PEM file with the CA certificates that verify the source. Default: those of the JDK.")
  private @Nullable Path authorities;

  @Option(
      names = "--source-cert",
      paramLabel = "FILE",
      description = "PEM file with a client certificate, if the source requires one.")
  private @Nullable Path certificate;

  @Option(
      names = "--source-key",
      paramLabel = "FILE",
      description = "PEM file with the key of --source-cert. Default: the certificate's file.")
  private @Nullable Path key;

  @Option(
      names = "--sentinel-master",
      paramLabel = "NAME",
      description = "The master to follow, if the URL names a Sentinel that monitors several.")
  private String sentinelMaster = "";

  @Option(
      names = "--sentinel-password-file",
      paramLabel = "FILE",
      description = "File with the Sentinels' password, if it differs from the source's.")
  private @Nullable Path sentinelPasswordFile;

  /**
   * Returns the databases that the URL or {@code --database} selects. Many URLs end in /0 by
   * convention, so that is no consent to leave other databases behind.
   */
  List<Long> databases(List<Long> selected, boolean copiesAll) {
    long database = RedisUrl.parse(url).database();
    if (database == 0 || selected.contains(database)) {
      return selected;
    }
    if (copiesAll || !selected.isEmpty()) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-url",
          "The URL selects database "
              + database
              + ", but an option selects others. Remove one of them.");
    }
    return List.of(database);
  }

  Connector connector(CliContext context) {
    RedisUrl given = RedisUrl.parse(url);
    if (!given.tls() && (authorities != null || certificate != null)) {
      throw new CliException(
          ExitCode.USAGE, "bad-options", "--source-cacert and --source-cert need a rediss:// URL.");
    }
    if (key != null && certificate == null) {
      throw new CliException(ExitCode.USAGE, "bad-options", "--source-key needs --source-cert.");
    }
    Path base = context.workingDirectory();
    return new Connector(
        new RedisUrl(
            given.address(),
            given.tls(),
            user != null ? user : orVariable(given.user(), context, "FLOTILLA_SOURCE_USER"),
            passwordFile != null
                ? readPassword(base.resolve(passwordFile), "--source-password-file")
                : orVariable(given.password(), context, "FLOTILLA_SOURCE_PASSWORD")),
        given.tls()
            ? SourceTls.sockets(
                "source",
                resolve(base, authorities),
                resolve(base, certificate),
                resolve(base, key))
            : null,
        new SentinelOptions(
            sentinelMaster,
            sentinelPasswordFile == null
                ? ""
                : readPassword(base.resolve(sentinelPasswordFile), "--sentinel-password-file")),
        "source");
  }

  static String orVariable(String value, CliContext context, String name) {
    return value.isEmpty() ? firstLine(context.environment().getOrDefault(name, "")) : value;
  }

  static @Nullable Path resolve(Path base, @Nullable Path file) {
    return file == null ? null : base.resolve(file);
  }

  static String readPassword(Path file, String option) {
    String problem = "its first line is empty";
    try (InputStream in = Files.newInputStream(file)) {
      byte[] bytes = in.readNBytes(MAX_PASSWORD_FILE_BYTES);
      boolean utf16 = bytes.length > 0 && (bytes[0] & 0xff) >= 0xfe; // UTF-8 has no such byte.
      String password =
          firstLine(new String(bytes, utf16 ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8));
      if (!password.isEmpty()) {
        return password;
      }
    } catch (IOException e) {
      problem = PendingFile.describe(e);
    }
    // The path is omitted in case the password itself was given.
    throw new CliException(
        ExitCode.USAGE,
        "bad-password-file",
        "Cannot read a password from " + option + ": " + problem + ".");
  }

  private static String firstLine(String text) {
    return text.replace("\ufeff", "").lines().findFirst().orElse("");
  }
}
