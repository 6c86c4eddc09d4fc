package io.flotilla.statemachine.bytes;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;

/**
 * Formats a finite number with the fewest digits that identify it, in the notation of Redis's JSON
 * type: {@code 3.0}, {@code 0.00001}, {@code 1e-6}, {@code 1e16}.
 *
 * <p>The digits are those of {@link Double#toString}, which the Java specification defines exactly.
 */
public final class ShortestDecimal {
  private static final int MAX_PLAIN_INTEGER_DIGITS = 16;
  private static final int MAX_PLAIN_LEADING_ZEROS = 4;
  private static final MathContext ONE_DIGIT = new MathContext(1, RoundingMode.HALF_EVEN);

  private ShortestDecimal() {}

  /** Returns the shortest text that parses to this double. */
  public static String format(double value) {
    if (value != 0 && Math.abs(value) < 100 * Double.MIN_VALUE) {
      // Java prints at least two digits, and here the second one can be unnecessary but not zero.
      BigDecimal rounded = new BigDecimal(value).round(ONE_DIGIT);
      if (rounded.doubleValue() == value) {
        return rounded.unscaledValue() + "e" + -rounded.scale();
      }
    }
    return fromJava(Double.toString(value));
  }

  /** Returns the shortest text, of at least two digits, that parses to this float. */
  public static String formatFloat(float value) {
    return fromJava(Float.toString(value));
  }

  private static String fromJava(String text) {
    int exponentAt = text.indexOf('E');
    if (exponentAt < 0) {
      return text;
    }
    int exponent = Integer.parseInt(text, exponentAt + 1, text.length(), 10);
    int first = text.charAt(0) == '-' ? 1 : 0;
    int end = text.charAt(exponentAt - 1) == '0' ? exponentAt - 1 : exponentAt;
    String sign = text.substring(0, first);
    String fraction = text.substring(first + 2, end);
    char lead = text.charAt(first);
    if (exponent >= MAX_PLAIN_INTEGER_DIGITS || exponent < -MAX_PLAIN_LEADING_ZEROS - 1) {
      return sign + lead + (fraction.isEmpty() ? "" : ".") + fraction + "e" + exponent;
    }
    if (exponent < 0) {
      return sign + "0." + "0".repeat(-exponent - 1) + lead + fraction;
    }
    return exponent >= fraction.length()
        ? sign + lead + fraction + "0".repeat(exponent - fraction.length()) + ".0"
        : sign + lead + fraction.substring(0, exponent) + "." + fraction.substring(exponent);
  }
}
