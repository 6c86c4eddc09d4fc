package io.flotilla.node.config;

import java.nio.file.Files;
import java.nio.file.Path;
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
