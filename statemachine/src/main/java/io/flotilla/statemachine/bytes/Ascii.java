package io.flotilla.statemachine.bytes;

import java.nio.charset.StandardCharsets;

/**
 * Converts between protocol text and bytes: one byte per character, with locale-independent case
 * handling.
 */
public final class Ascii {
  private Ascii() {}

  /** The bytes of Latin-1 text. */
  public static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Decodes arbitrary bytes as one char per byte. */
  public static String text(byte[] bytes) {
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }

  /** Whether the bytes equal this uppercase keyword, ignoring case. */
  public static boolean equalsIgnoreCase(byte[] bytes, String upperCaseKeyword) {
    if (bytes.length != upperCaseKeyword.length()) {
      return false;
    }
    for (int i = 0; i < bytes.length; i++) {
      if (upper(bytes[i]) != upperCaseKeyword.charAt(i)) {
        return false;
      }
    }
    return true;
  }

  /** Converts an ASCII letter to upper case; other bytes are unchanged. */
  public static int upper(byte b) {
    return b >= 'a' && b <= 'z' ? b - 32 : b & 0xff;
  }

  /** Converts an ASCII letter to lower case; other bytes are unchanged. */
  public static int lower(byte b) {
    return b >= 'A' && b <= 'Z' ? b + 32 : b & 0xff;
  }
}
