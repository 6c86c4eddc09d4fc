package io.flotilla.statemachine.bytes;

import java.util.Arrays;

/**
 * Parses and formats 64-bit floats as Redis does.
 *
 * <p>Parsing follows C's {@code strtod} and must consume all bytes; values that overflow or
 * underflow to zero are rejected. Formatting follows Redis 7.2: integers up to 2⁶² as plain digits,
 * and everything else with {@link Grisu}, which nearly always gives the shortest digits that
 * round-trip, without an exponent unless that is shorter. {@code Double.toString} does neither and
 * changed in JDK 19, so this class does not use JDK formatting.
 */
public final class Doubles {
  /** With an exponent of two digits, a number of this length is far from subnormal. */
  private static final int MAX_PORTABLE_LENGTH = 200;

  /** Integral values up to this are formatted as integers. Source: Redis, {@code d2string}. */
  private static final double INTEGERS_UP_TO = 0x1p62;

  /** Integers with up to this many digits convert to a double without rounding. */
  private static final int EXACT_DIGITS = 15;

  private Doubles() {}

  /** Parses a float. Returns NaN for any input that Redis rejects, including {@code nan}. */
  public static double parse(byte[] bytes) {
    return parse(bytes, true);
  }

  /**
   * Parses a score range bound like {@code strtod} with its errors ignored: leading whitespace is
   * allowed, empty input is zero, and out-of-range values become infinite or zero. Returns NaN if
   * the input is not a float.
   */
  public static double parseRangeBound(byte[] bytes) {
    int start = 0;
    while (start < bytes.length
        && (bytes[start] == ' ' || (bytes[start] >= '\t' && bytes[start] <= '\r'))) {
      start++;
    }
    byte[] number = Arrays.copyOfRange(bytes, start, bytes.length);
    return bytes.length == 0 ? 0 : parse(number, false);
  }

  private static double parse(byte[] bytes, boolean rejectOutOfRange) {
    if (bytes.length <= EXACT_DIGITS && Integers.isStrict(bytes)) {
      return Integers.parseStrict(bytes);
    }
    FloatSyntax syntax = FloatSyntax.of(bytes);
    return switch (syntax) {
      case NONE -> Double.NaN;
      case INFINITY -> bytes[0] == '-' ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
      case DECIMAL, HEXADECIMAL -> {
        double value = Double.parseDouble(forJava(bytes, syntax));
        boolean outOfRange =
            Double.isInfinite(value) || (value == 0 && hasNonZeroDigit(bytes, syntax));
        yield outOfRange && rejectOutOfRange ? Double.NaN : value;
      }
    };
  }

  /** Java requires an exponent on a hexadecimal number; otherwise it accepts the same syntax. */
  private static String forJava(byte[] bytes, FloatSyntax syntax) {
    String text = Ascii.text(bytes);
    boolean bare =
        syntax == FloatSyntax.HEXADECIMAL && text.indexOf('p') < 0 && text.indexOf('P') < 0;
    return bare ? text + "p0" : text;
  }

  private static boolean hasNonZeroDigit(byte[] bytes, FloatSyntax syntax) {
    int pos = FloatSyntax.signLength(bytes);
    int radix = 10;
    if (syntax == FloatSyntax.HEXADECIMAL) {
      pos += 2;
      radix = 16;
    }
    for (; pos < bytes.length; pos++) {
      if (bytes[pos] != '.' && !FloatSyntax.isDigit(bytes[pos], radix)) {
        return false; // start of the exponent
      }
      if (bytes[pos] != '.' && bytes[pos] != '0') {
        return true;
      }
    }
    return false;
  }

  /** Formats the value as RESP and ZSCORE do. */
  public static String format(double value) {
    if (Double.isNaN(value)) {
      return "nan";
    }
    if (Double.isInfinite(value)) {
      return value > 0 ? "inf" : "-inf";
    }
    if (value == 0) {
      return 1 / value < 0 ? "-0" : "0";
    }
    if (Math.abs(value) <= INTEGERS_UP_TO && value == (long) value) {
      return Long.toString((long) value);
    }
    return Grisu.format(value);
  }

  /**
   * Whether some Redis or Valkey may parse this number differently: it is hexadecimal, empty or
   * nearly subnormal, or has white space.
   */
  public static boolean mayBeUnportable(byte[] text) {
    if (text.length == 0 || text.length > MAX_PORTABLE_LENGTH) {
      return true;
    }
    for (int i = 0; i < text.length; i++) {
      boolean isHexadecimal = i > 0 && text[i - 1] == '0' && (text[i] == 'x' || text[i] == 'X');
      boolean hasLongNegativeExponent =
          i > 0 && text[i] == '-' && text[i - 1] != '(' && text.length - i > 3;
      if (text[i] <= ' ' || isHexadecimal || hasLongNegativeExponent) {
        return true;
      }
    }
    return false;
  }
}
