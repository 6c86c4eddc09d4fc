package io.flotilla.node.acl;

import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the lines that redis-cli prints for ACL LIST in a terminal, such as {@code 1) "user …"}.
 */
final class RedisCliOutput {
  private static final Pattern ELEMENT = Pattern.compile("[0-9]+\\) \"(.*)\"", Pattern.DOTALL);

  /** The escapes for whitespace are absent, because no name or rule can contain it. */
  private static final Pattern ESCAPE = Pattern.compile("\\\\(x[0-9a-f]{2}|[\"\\\\ab])");

  private RedisCliOutput() {}

  /** Returns the string that the line shows, one char per byte. Other lines are unchanged. */
  static String unquote(String line) {
    Matcher element = ELEMENT.matcher(line);
    if (!element.matches()) {
      return line;
    }
    return ESCAPE
        .matcher(element.group(1))
        .replaceAll(escape -> Matcher.quoteReplacement(String.valueOf(unescape(escape.group(1)))));
  }

  private static char unescape(String escape) {
    return switch (escape.charAt(0)) {
      case 'x' -> (char) HexFormat.fromHexDigits(escape, 1, 3);
      case 'a' -> (char) 7;
      case 'b' -> '\b';
      default -> escape.charAt(0);
    };
  }
}
