package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.values.CNumberFormat;
import org.jspecify.annotations.Nullable;

/** Parses an unsigned 64-bit integer in any base, like C's {@code strtoul}. */
final class StrtoulParser {
  private StrtoulParser() {}

  /** Parses the bytes, allowing surrounding whitespace; returns null if they are not a number. */
  static @Nullable Double parse(byte[] bytes, int base) {
    int position = skipSpace(bytes, 0);
    boolean negative = position < bytes.length && bytes[position] == '-';
    if (negative || (position < bytes.length && bytes[position] == '+')) {
      position++;
    }
    if (base == 16
        && position + 2 < bytes.length
        && bytes[position] == '0'
        && (bytes[position + 1] | 0x20) == 'x'
        && Character.digit(bytes[position + 2], 16) >= 0) {
      position += 2;
    }
    int first = position;
    long value = 0;
    boolean tooLarge = false;
    while (position < bytes.length && Character.digit(bytes[position], base) >= 0) {
      int digit = Character.digit(bytes[position++], base);
      tooLarge |= Long.compareUnsigned(value, Long.divideUnsigned(-1L - digit, base)) > 0;
      value = value * base + digit;
    }
    int end = skipSpace(bytes, position);
    if (position == first || (end < bytes.length && bytes[end] != 0)) {
      return null;
    }
    long result = tooLarge ? -1L : negative ? -value : value;
    double upper = (result >>> 1) * 2.0;
    return result >= 0 ? (double) result : upper + (result & 1);
  }

  private static int skipSpace(byte[] bytes, int from) {
    int position = from;
    while (position < bytes.length && CNumberFormat.isSpace(bytes[position])) {
      position++;
    }
    return position;
  }
}
