package io.flotilla.statemachine.scripting.libraries;

/** Finds the end of the number that C's {@code strtod} would read from a longer text. */
final class StrtodScanner {
  private final byte[] text;
  private int position;

  private StrtodScanner(byte[] text, int from) {
    this.text = text;
    this.position = from;
  }

  /**
   * Returns the offset after the number that starts at {@code from}, or {@code from} if there is
   * none.
   */
  static int endOfNumber(byte[] text, int from) {
    StrtodScanner number = new StrtodScanner(text, from);
    number.sign();
    int specialLength = number.infOrNanLength();
    if (specialLength > 0) {
      return number.position + specialLength;
    }
    int first = number.position;
    if (number.letter(first) == '0' && number.letter(first + 1) == 'x') {
      number.position += 2;
      if (number.digits(16)) {
        number.exponent('p');
        return number.position;
      }
      return first + 1; // only the leading zero
    }
    if (!number.digits(10)) {
      return from;
    }
    number.exponent('e');
    return number.position;
  }

  /** Whether the text continues with {@code inf} or {@code nan}. */
  static boolean isInfOrNan(byte[] text, int from) {
    return new StrtodScanner(text, from).infOrNanLength() > 0;
  }

  /** Whether the number is invalid in JSON: hexadecimal, inf or nan, or with a leading zero. */
  static boolean isInvalidInJson(byte[] text, int from) {
    StrtodScanner number = new StrtodScanner(text, from);
    number.sign();
    int second = number.letter(number.position + 1);
    return number.infOrNanLength() > 0
        || (number.letter(number.position) == '0' && (second == 'x' || isDigit(second, 10)));
  }

  /** The byte at an offset, in lower case. */
  private int letter(int offset) {
    int b = offset < text.length ? text[offset] : 0;
    return b >= 'A' && b <= 'Z' ? b + 32 : b;
  }

  private static boolean isDigit(int letter, int radix) {
    return (letter >= '0' && letter <= '9') || (radix == 16 && letter >= 'a' && letter <= 'f');
  }

  private void sign() {
    if (letter(position) == '-' || letter(position) == '+') {
      position++;
    }
  }

  private int infOrNanLength() {
    return matchesLiteral("infinity") ? 8 : matchesLiteral("inf") || matchesLiteral("nan") ? 3 : 0;
  }

  private boolean matchesLiteral(String literal) {
    for (int i = 0; i < literal.length(); i++) {
      if (letter(position + i) != literal.charAt(i)) {
        return false;
      }
    }
    return true;
  }

  /** Skips digits with at most one decimal point and returns whether there was a digit. */
  private boolean digits(int radix) {
    int digits = 0;
    boolean seenPoint = false;
    while (isDigit(letter(position), radix) || (letter(position) == '.' && !seenPoint)) {
      if (letter(position) == '.') {
        seenPoint = true;
      } else {
        digits++;
      }
      position++;
    }
    return digits > 0;
  }

  private void exponent(char marker) {
    if (letter(position) != marker) {
      return;
    }
    int before = position;
    position++;
    sign();
    if (!isDigit(letter(position), 10)) {
      position = before;
      return;
    }
    while (isDigit(letter(position), 10)) {
      position++;
    }
  }
}
