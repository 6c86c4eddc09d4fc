package io.flotilla.cli.output;

import java.util.Arrays;
import java.util.HexFormat;
import java.util.stream.Collectors;

/**
 * Escapes text from a cluster or a file, so that it cannot forge output or control the terminal.
 */
public final class TerminalText {
  private TerminalText() {}

  /** Returns the text as one line, with control characters replaced by {@code \xNN}. */
  public static String line(String text) {
    StringBuilder escaped = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (Character.isISOControl(c)) {
        escaped.append("\\x").append(HexFormat.of().toHexDigits((byte) c));
      } else {
        escaped.append(c);
      }
    }
    return escaped.toString();
  }

  /** As {@link #line}, but keeps line breaks. */
  public static String lines(String text) {
    return Arrays.stream(text.split("\r?\n", -1))
        .map(TerminalText::line)
        .collect(Collectors.joining("\n"));
  }
}
