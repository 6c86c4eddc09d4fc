package io.flotilla.tidy;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Lint rules for one text file: maps its path and content to a list of violations.
 *
 * <p>The patterns are written so that this file passes its own check.
 */
final class Tidy {
  /** A forbidden line pattern for files whose paths match. */
  private record Ban(Pattern pathPattern, Pattern linePattern, String message) {}

  private static final String ANYWHERE = ".*";
  private static final String TESTS = ".*/src/test/.*|chaos-tests/.*";

  private static final List<Ban> BANS =
      List.of(
          ban(ANYWHERE, "\\t", "has a tab"),
          ban(ANYWHERE, "[ \\u00a0]+$", "ends in a space"),
          ban(ANYWHERE, "\\r", "has a carriage return"),
          ban(
              ANYWHERE,
              "\\b(TO" + "DO|FIX" + "ME|XX" + "X)\\b",
              "has a technical debt marker: do the work, or document what is missing"),
          ban(ANYWHERE, "@Dis" + "abled\\b", "disables a test: fix it, or delete it"),
          ban(
              TESTS,
              "\\bThread\\s*\\.\\s*sl" + "eep\\b",
              "sleeps: advance time, or await a condition"),
          ban(
              TESTS,
              "\\bTimeUnit\\s*\\.\\s*\\w+\\s*\\.\\s*sl" + "eep\\b",
              "sleeps: advance time, or await a condition"),
          ban(
              ANYWHERE,
              "(^|[\\s\"'=(`:])/(ro" + "ot|ho" + "me|wo" + "rk|Us" + "ers)/[A-Za-z0-9]",
              "contains a host-specific path"));

  private Tidy() {}

  /**
   * Checks a file.
   *
   * @param path relative to the repository's root, with slashes
   * @param text the whole content
   * @return one line per violation, starting with {@code path:line}
   */
  static List<String> violations(String path, String text) {
    List<String> violations = new ArrayList<>();
    String[] lines = text.split("\n", -1);
    for (Ban ban : BANS) {
      if (!ban.pathPattern().matcher(path).matches()) {
        continue;
      }
      for (int i = 0; i < lines.length; i++) {
        if (ban.linePattern().matcher(lines[i]).find()) {
          violations.add(path + ":" + (i + 1) + " " + ban.message());
        }
      }
    }
    if (!text.isEmpty() && !text.endsWith("\n")) {
      violations.add(path + ":" + lines.length + " does not end in a newline");
    }
    if (text.endsWith("\n\n")) {
      violations.add(path + ":" + (lines.length - 1) + " ends in an empty line");
    }
    return violations;
  }

  private static Ban ban(String pathPattern, String linePattern, String message) {
    return new Ban(Pattern.compile(pathPattern), Pattern.compile(linePattern), message);
  }
}
