package io.flotilla.cli.local;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.proto.text.AdminTokens;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.schema.CoreSchema;

/**
 * A node's settings file, as far as the CLI needs it. Only the node validates it.
 *
 * @param settings by dotted name, in the file's order
 */
public record NodeFile(Path file, Map<String, String> settings) {
  private static final String DEFAULT_ADMIN = "127.0.0.1:36379";
  private static final Set<String> OWN_HOST = Set.of("0.0.0.0", "::", "localhost");

  /** A file that is not valid YAML has no settings. */
  public static NodeFile read(Path file) {
    Map<String, String> settings = new LinkedHashMap<>();
    try {
      Load yaml = new Load(LoadSettings.builder().setSchema(new CoreSchema()).build());
      byte[] bytes = bytesOf(file, "pass --endpoint HOST:PORT");
      flatten("", yaml.loadFromInputStream(new ByteArrayInputStream(bytes)), settings);
    } catch (YamlEngineException e) {
      settings.clear();
    }
    return new NodeFile(file, settings);
  }

  private static void flatten(String name, @Nullable Object value, Map<String, String> settings) {
    if (value instanceof Map<?, ?> map) {
      map.forEach(
          (key, inner) -> flatten(name.isEmpty() ? "" + key : name + "." + key, inner, settings));
    } else if (value instanceof List<?> list) {
      settings.put(name, list.stream().map(String::valueOf).collect(Collectors.joining(", ")));
    } else if (value != null) {
      settings.put(name, value.toString());
    }
  }

  /** Empty if the setting is absent. */
  String get(String name) {
    return settings.getOrDefault(name, "");
  }

  /** With TLS this is the advertised address, because the certificate names that one. */
  HostPort adminEndpoint(boolean tls) {
    String address =
        tls && !get("advertise.admin").isEmpty()
            ? get("advertise.admin")
            : settings.getOrDefault("listen.admin", DEFAULT_ADMIN);
    try {
      return normalized(HostPort.parse(address));
    } catch (IllegalArgumentException e) {
      throw new CliException(
          ExitCode.USAGE, "bad-endpoints", file + ": " + e.getMessage() + ".", e);
    }
  }

  /** Whether the endpoint is this node's admin port. */
  boolean isAt(HostPort endpoint) {
    return Stream.of(true, false).map(this::adminEndpoint).anyMatch(normalized(endpoint)::equals);
  }

  private static HostPort normalized(HostPort at) {
    return OWN_HOST.contains(at.host()) ? new HostPort("127.0.0.1", at.port()) : at;
  }

  /** Returns the file that a setting names. */
  Optional<Path> path(String name) {
    return Optional.of(get(name))
        .filter(path -> !path.isEmpty())
        .map(path ->
            path.startsWith("~/")
                ? Path.of(System.getProperty("user.home", ""), path.substring(2))
                : file.resolveSibling(path));
  }

  /** Whether the settings name a token file, or an empty one to do without a token. */
  boolean setsToken() {
    return settings.containsKey("admin.token-file");
  }

  /** Empty if the node has no token. */
  String token() {
    return (setsToken() ? path("admin.token-file") : AdminTokens.defaultFile(file))
        .map(path -> new String(bytesOf(path, "set FLOTILLA_TOKEN"), StandardCharsets.UTF_8))
        .flatMap(text -> text.lines().findFirst())
        .orElse("");
  }

  /** Empty unless the node requires TLS. */
  String caFile(Map<String, String> environment) {
    String mode = environment.getOrDefault("FLOTILLA_SET_TLS_NODES", get("tls.nodes"));
    return mode.strip().equalsIgnoreCase("required")
        ? environment.getOrDefault(
            "FLOTILLA_SET_TLS_CA_FILE", path("tls.ca-file").map(Path::toString).orElse(""))
        : "";
  }

  private static byte[] bytesOf(Path file, String alternative) {
    try {
      return Files.readAllBytes(file);
    } catch (IOException e) {
      throw new CliException(
          ExitCode.USAGE,
          "unreadable-node-file",
          "Cannot read the node's file %s: %s. Run the command as its owner or with sudo, or %s."
              .formatted(file, PendingFile.describe(e), alternative),
          e);
    }
  }
}
