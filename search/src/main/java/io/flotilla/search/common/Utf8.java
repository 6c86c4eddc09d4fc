package io.flotilla.search.common;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.Locale;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/** Treats Latin-1 strings, which have one character per byte, as UTF-8 where they are valid. */
public final class Utf8 {
  private Utf8() {}

  /** Converts to lower case. */
  public static String lower(String bytes) {
    return isAscii(bytes) ? bytes.toLowerCase(Locale.ROOT) : map(bytes, Character::toLowerCase);
  }

  /** Converts to upper case. */
  public static String upper(String bytes) {
    return map(bytes, Character::toUpperCase);
  }

  /** Decodes the bytes, or returns null if they are invalid. */
  public static @Nullable String decode(String bytes) {
    if (isAscii(bytes)) {
      return bytes;
    }
    String text = new String(Ascii.bytes(bytes), UTF_8);
    return encode(text).equals(bytes) ? text : null;
  }

  /** Encodes text. */
  public static String encode(String text) {
    return isAscii(text) ? text : Ascii.text(text.getBytes(UTF_8));
  }

  /** Maps each code point, or only the ASCII characters of invalid input. */
  private static String map(String bytes, IntUnaryOperator mapping) {
    String text = decode(bytes);
    StringBuilder mapped = new StringBuilder(bytes.length());
    if (text == null) {
      bytes.chars().forEach(c -> mapped.append((char) (c < 0x80 ? mapping.applyAsInt(c) : c)));
      return mapped.toString();
    }
    text.codePoints().map(mapping).forEach(mapped::appendCodePoint);
    return encode(mapped.toString());
  }

  private static boolean isAscii(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (text.charAt(i) >= 0x80) {
        return false;
      }
    }
    return true;
  }
}
