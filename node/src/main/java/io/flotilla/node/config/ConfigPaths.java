package io.flotilla.node.config;

import io.flotilla.proto.text.AdminTokens;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Parses user-supplied paths. No shell expands the values in a configuration file, so {@code ~/} is
 * expanded here, and variable references are rejected because a directory with such a name is never
 * intended.
 *
 * <p>If a directory with the literal name exists, it is used: earlier versions created such
 * directories and stored node data in them.
 */
final class ConfigPaths {
  private static final Pattern VARIABLE = Pattern.compile("\\$(\\{|[A-Za-z_(])");

  private ConfigPaths() {}

  /** Resolves the files that a settings file names against its directory, and adds its token. */
  static void locateFiles(Map<String, List<String>> settings, Path file) {
    String directory = file.toAbsolutePath().resolveSibling("") + "/";
    settings.replaceAll((name, values) ->
        name.endsWith("-file")
            ? values.stream()
                .map(path -> path.matches("(?s)([/~$].*)?") ? path : directory + path)
                .toList()
            : values);
    if (settings.getOrDefault(ConfigKeys.ADMIN_TOKEN_FILE.name(), List.of()).isEmpty()) {
      AdminTokens.defaultFile(file)
          .ifPresent(
              token -> settings.put(ConfigKeys.ADMIN_TOKEN_FILE.name(), List.of(token.toString())));
    }
  }

  static Path parse(String text) {
    return parse(text, Path.of(System.getProperty("user.home", "")));
  }

  static Path parse(String text, Path home) {
    Path literal = Path.of(text);
    if (Files.exists(literal)) {
      return literal;
    }
    if (text.equals("~") || text.startsWith("~/")) {
      return home.resolve(text.substring(Math.min(2, text.length())));
    }
    if (text.startsWith("~")) {
      throw new IllegalArgumentException(
          "\"" + text + "\": ~user is not expanded; use the full path");
    }
    if (VARIABLE.matcher(text).find()) {
      throw new IllegalArgumentException(
          "\"" + text + "\": variables are not expanded; use the full path");
    }
    return literal;
  }
}
