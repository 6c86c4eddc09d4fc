package io.flotilla.statemachine.bytes;

import java.util.HexFormat;

/** Formats arbitrary bytes, such as a key, for human-readable messages. */
public final class Printable {
  private static final int MAX_BYTES = 80;

  private Printable() {}

  /** Quotes the bytes, escapes unprintable ones as {@code \x..}, and truncates long input. */
  public static String quoted(byte[] bytes) {
    StringBuilder text = new StringBuilder("\"");
    for (int i = 0; i < Math.min(bytes.length, MAX_BYTES); i++) {
      char c = (char) (bytes[i] & 0xff);
      if (c == '"' || c == '\\') {
        text.append('\\').append(c);
      } else if (c >= ' ' && c < 0x7f) {
        text.append(c);
      } else {
        text.append("\\x").append(HexFormat.of().toHexDigits(bytes[i]));
      }
    }
    return text.append(bytes.length > MAX_BYTES ? "\"…" : "\"").toString();
  }
}
