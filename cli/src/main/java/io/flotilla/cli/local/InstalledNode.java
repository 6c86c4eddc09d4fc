package io.flotilla.cli.local;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The node that a package has installed on this host, according to its settings file. */
public final class InstalledNode {
  private static final String DEFAULT_ADMIN = "127.0.0.1:36379";

  private final Path file;
  private final String yaml;

  private InstalledNode(Path file, String yaml) {
    this.file = file;
    this.yaml = yaml;
  }

  /** Returns null if the file is known not to exist. */
  public static @Nullable InstalledNode find(Path file) {
    return Files.notExists(file)
        ? null
        : new InstalledNode(file, read(file, "pass --endpoint HOST:PORT"));
  }

  /** With TLS this is the advertised address, because the certificate names that one. */
  public HostPort adminEndpoint(boolean tls) {
    String advertised = tls ? NodeYaml.setting(yaml, "advertise", "admin") : "";
    String address = advertised.isEmpty() ? NodeYaml.setting(yaml, "listen", "admin") : advertised;
    try {
      HostPort at = HostPort.parse(address.isEmpty() ? DEFAULT_ADMIN : address);
      return Set.of("0.0.0.0", "::").contains(at.host())
          ? new HostPort("127.0.0.1", at.port())
          : at;
    } catch (IllegalArgumentException e) {
      throw new CliException(
          ExitCode.USAGE, "bad-endpoints", file + ": " + e.getMessage() + ".", e);
    }
  }

  /** Empty if the node has no token. */
  public String token() {
    String tokenFile = NodeYaml.setting(yaml, "admin", "token-file");
    return tokenFile.isEmpty()
        ? ""
        : read(Path.of(tokenFile), "set FLOTILLA_TOKEN").lines().findFirst().orElse("");
  }

  /** Empty unless the node requires TLS. */
  public String caFile() {
    return LocalTls.caFile(yaml, Map.of());
  }

  private static String read(Path file, String alternative) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new CliException(
          ExitCode.USAGE,
          "unreadable-node-file",
          "Cannot read %s of this host's node. Run the command with sudo, or %s."
              .formatted(file, alternative),
          e);
    }
  }
}
