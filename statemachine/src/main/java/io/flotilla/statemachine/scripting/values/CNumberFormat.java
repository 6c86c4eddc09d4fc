package io.flotilla.statemachine.scripting.values;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Converts between numbers and text as C does: {@code strtod} for parsing, and {@code %e}, {@code
 * %f} and {@code %g} for formatting. Lua formats numbers with {@code %.14g}.
 *
 * <p>C rounds the exact value of a double half to even, as {@code BigDecimal} does. Most numbers
 * take a fast path: if the shortest round-trip representation has at most 14 digits, {@code %.14g}
 * prints the same digits, because the double is closer to them than to any other 14 digits.
 *
 * <p>{@link Nans} defines the sign of a NaN.
 */
public final class CNumberFormat {
  private static final int STEPS = 4;

  /** Cost of a number that may have to be rounded as a {@code BigDecimal}. */
  private static final int ROUNDING_STEPS = 80;

  private static final int DIGITS = 14;
  private static final double EXPONENT_THRESHOLD = 1e14;

  private CNumberFormat() {}

  /** The cost of formatting a number, which grows with the magnitude of its exponent. */
  public static int steps(double number) {
    return isPlainInteger(number) ? STEPS : ROUNDING_STEPS + Math.abs(Math.getExponent(number)) / 4;
  }

  private static boolean isPlainInteger(double number) {
    return number == Math.rint(number) && Math.abs(number) < EXPONENT_THRESHOLD;
  }

  /** Formats a number as {@code tostring}, {@code ..} and {@code table.concat} do. */
  public static String format(double number) {
    if (isPlainInteger(number)) {
      return number == 0 && 1 / number < 0 ? "-0" : Long.toString((long) number);
    }
    if (Math.abs(number) >= 1e-4 && Math.abs(number) < EXPONENT_THRESHOLD) {
      String shortest = Doubles.format(number);
      if (shortest.indexOf('e') < 0 && significantDigits(shortest) <= DIGITS) {
        return shortest;
      }
    }
    return general(number, DIGITS, false);
  }

  private static int significantDigits(String decimal) {
    int digits = 0;
    for (int i = 0; i < decimal.length(); i++) {
      char c = decimal.charAt(i);
      if ((c >= '1' && c <= '9') || (c == '0' && digits > 0)) {
        digits++;
      }
    }
    return digits;
  }

  /** {@code %.<precision>g}; the {@code #} flag keeps trailing zeros. */
  public static String general(double number, int precision, boolean keepZeros) {
    if (isSpecial(number)) {
      return special(number);
    }
    int digits = Math.max(1, precision);
    Scientific value = Scientific.of(number, digits);
    String text =
        value.exponent < -4 || value.exponent >= digits ? value.withExponent() : value.plain();
    return keepZeros || text.indexOf('.') < 0 ? text : stripTrailingZeros(text);
  }

  private static String stripTrailingZeros(String text) {
    int mantissa = text.indexOf('e') < 0 ? text.length() : text.indexOf('e');
    int end = mantissa;
    while (text.charAt(end - 1) == '0') {
      end--;
    }
    if (text.charAt(end - 1) == '.') {
      end--;
    }
    return text.substring(0, end) + text.substring(mantissa);
  }

  /** {@code %.<precision>e}. */
  public static String exponential(double number, int precision) {
    return isSpecial(number)
        ? special(number)
        : Scientific.of(number, precision + 1).withExponent();
  }

  /** {@code %.<precision>f}. */
  public static String fixed(double number, int precision) {
    if (isSpecial(number)) {
      return special(number);
    }
    String text =
        new BigDecimal(Math.abs(number))
            .setScale(precision, RoundingMode.HALF_EVEN)
            .toPlainString();
    return isNegative(number) ? "-" + text : text;
  }

  private static boolean isSpecial(double number) {
    return Double.isNaN(number) || Double.isInfinite(number);
  }

  private static String special(double number) {
    if (Double.isNaN(number)) {
      return Nans.isPositive(number) ? "nan" : "-nan";
    }
    return number > 0 ? "inf" : "-inf";
  }

  private static boolean isNegative(double number) {
    return number < 0 || (number == 0 && 1 / number < 0);
  }

  /**
   * Scientific notation: significant digits, the first of them before the point, times a power of
   * ten.
   */
  private record Scientific(boolean negative, String digits, int exponent) {
    static Scientific of(double number, int count) {
      boolean negative = isNegative(number);
      if (number == 0) {
        return new Scientific(negative, "0".repeat(count), 0);
      }
      BigDecimal rounded =
          new BigDecimal(Math.abs(number)).round(new MathContext(count, RoundingMode.HALF_EVEN));
      String digits = rounded.unscaledValue().toString();
      int exponent = digits.length() - 1 - rounded.scale();
      return new Scientific(
          negative, digits + "0".repeat(Math.max(0, count - digits.length())), exponent);
    }

    String withExponent() {
      StringBuilder text = new StringBuilder(negative ? "-" : "").append(digits.charAt(0));
      if (digits.length() > 1) {
        text.append('.').append(digits, 1, digits.length());
      }
      int size = Math.abs(exponent);
      return text.append(exponent < 0 ? "e-" : "e+")
          .append(size < 10 ? "0" : "")
          .append(size)
          .toString();
    }

    /** Formats without an exponent, which must be from -4 to the digit count minus one. */
    String plain() {
      String sign = negative ? "-" : "";
      if (exponent < 0) {
        return sign + "0." + "0".repeat(-exponent - 1) + digits;
      }
      String integerPart = sign + digits.substring(0, exponent + 1);
      return exponent + 1 == digits.length()
          ? integerPart
          : integerPart + "." + digits.substring(exponent + 1);
    }
  }

  /**
   * Parses the bytes, allowing surrounding whitespace; returns null if they are not a number. As in
   * C, {@code 0x10}, {@code inf} and {@code nan} are accepted, and bytes after a zero byte are
   * ignored.
   */
  public static @Nullable Double parse(byte[] bytes) {
    int end = 0;
    while (end < bytes.length && bytes[end] != 0) {
      end++;
    }
    int start = 0;
    while (start < end && isSpace(bytes[start])) {
      start++;
    }
    while (end > start && isSpace(bytes[end - 1])) {
      end--;
    }
    if (start == end) {
      return null;
    }
    double small = smallInteger(bytes, start, end);
    if (small >= 0) {
      return Values.box(small);
    }
    byte[] number = Arrays.copyOfRange(bytes, start, end);
    double value = Doubles.parseRangeBound(number);
    if (!Double.isNaN(value)) {
      return value;
    }
    int sign = number[0] == '-' || number[0] == '+' ? 1 : 0;
    return Ascii.equalsIgnoreCase(Arrays.copyOfRange(number, sign, number.length), "NAN")
        ? Double.NaN
        : null;
  }

  private static double smallInteger(byte[] bytes, int start, int end) {
    if (end - start > 15) {
      return -1;
    }
    long value = 0;
    for (int i = start; i < end; i++) {
      if (bytes[i] < '0' || bytes[i] > '9') {
        return -1;
      }
      value = value * 10 + (bytes[i] - '0');
    }
    return value;
  }

  /** Whether C's {@code isspace} treats the byte as whitespace. */
  public static boolean isSpace(int b) {
    return b == ' ' || (b >= '\t' && b <= '\r');
  }
}
