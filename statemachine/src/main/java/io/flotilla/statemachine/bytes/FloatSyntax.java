package io.flotilla.statemachine.bytes;

/**
 * The float formats that C's {@code strtod} accepts, matched against the whole input as Redis
 * requires: a decimal or hexadecimal number with optional sign, point and exponent, or infinity by
 * name.
 *
 * <p>{@code nan} is valid in C but Redis always rejects it, so it is not a float here. Neither is
 * input with leading whitespace, which C skips and Redis rejects.
 */
enum FloatSyntax {
  /** Not a float. */
  NONE,
  /** {@code 12}, {@code -.5}, {@code 1.}, {@code 1e-7}. */
  DECIMAL,
  /** {@code 0x1f}, {@code 0x.8p-3}: the exponent is a power of two, in decimal digits. */
  HEXADECIMAL,
  /** {@code inf} or {@code infinity} in any case. */
  INFINITY;

  /** Classifies these bytes. */
  static FloatSyntax of(byte[] bytes) {
    int start = signLength(bytes);
    int length = bytes.length - start;
    if (length == 0) {
      return NONE;
    }
    int first = Ascii.lower(bytes[start]);
    if (first == 'i') {
      return restEqualsIgnoreCase(bytes, start, "inf")
              || restEqualsIgnoreCase(bytes, start, "infinity")
          ? INFINITY
          : NONE;
    }
    if (first == '0' && length > 2 && Ascii.lower(bytes[start + 1]) == 'x') {
      return isNumber(bytes, start + 2, 16, 'p') ? HEXADECIMAL : NONE;
    }
    return isNumber(bytes, start, 10, 'e') ? DECIMAL : NONE;
  }

  /** Returns 1 if the bytes start with a sign, otherwise 0. */
  static int signLength(byte[] bytes) {
    return bytes.length > 0 && (bytes[0] == '-' || bytes[0] == '+') ? 1 : 0;
  }

  /**
   * Whether the rest of the input is digits with at most one point, followed by an optional
   * exponent.
   */
  private static boolean isNumber(byte[] bytes, int from, int radix, int exponentLetter) {
    int pos = from;
    int digits = 0;
    boolean point = false;
    for (; pos < bytes.length; pos++) {
      if (isDigit(bytes[pos], radix)) {
        digits++;
      } else if (bytes[pos] == '.' && !point) {
        point = true;
      } else {
        break;
      }
    }
    if (digits == 0 || pos == bytes.length) {
      return digits > 0;
    }
    if (Ascii.lower(bytes[pos++]) != exponentLetter) {
      return false;
    }
    if (pos < bytes.length && (bytes[pos] == '-' || bytes[pos] == '+')) {
      pos++;
    }
    int exponent = pos;
    while (pos < bytes.length && isDigit(bytes[pos], 10)) {
      pos++;
    }
    return pos == bytes.length && pos > exponent;
  }

  /** Whether the byte is a digit in this radix, 10 or 16. */
  static boolean isDigit(byte b, int radix) {
    return (b >= '0' && b <= '9')
        || (radix == 16 && Ascii.lower(b) >= 'a' && Ascii.lower(b) <= 'f');
  }

  private static boolean restEqualsIgnoreCase(byte[] bytes, int from, String lowerCaseKeyword) {
    if (bytes.length - from != lowerCaseKeyword.length()) {
      return false;
    }
    for (int i = 0; i < lowerCaseKeyword.length(); i++) {
      if (Ascii.lower(bytes[from + i]) != lowerCaseKeyword.charAt(i)) {
        return false;
      }
    }
    return true;
  }
}
