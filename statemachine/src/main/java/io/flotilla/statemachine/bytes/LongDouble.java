package io.flotilla.statemachine.bytes;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import org.jspecify.annotations.Nullable;

/**
 * An 80-bit float for INCRBYFLOAT and similar commands: C's {@code long double} on x86, with a
 * 64-bit mantissa and a 15-bit exponent.
 *
 * <p>Java has no such type, and with 64-bit floats {@code 0.1 + 0.2} would not be {@code 0.3} as it
 * is in Redis. The value is therefore stored as {@code mantissa × 2^exponent}, and each result is
 * rounded half to even to a 64-bit mantissa, as the hardware does. Source: Intel's manual, "x87 FPU
 * floating-point data types".
 *
 * <p>The sign of zero is not stored, because Redis never shows it here.
 */
public final class LongDouble {
  /** Zero, the initial value of a missing key. */
  public static final LongDouble ZERO = new LongDouble(BigInteger.ZERO, 0);

  /** Positive infinity. Also represents NaN, because Redis stores neither. */
  private static final LongDouble NOT_FINITE = new LongDouble(BigInteger.ONE, Integer.MAX_VALUE);

  /** Redis only parses numbers shorter than this. */
  public static final int MAX_LENGTH = 5 * 1024;

  private static final int PRECISION = 64;
  private static final int MIN_EXPONENT = -16445;
  private static final int MAX_EXPONENT = 16384;

  /** The largest finite value. */
  public static final LongDouble MAX =
      new LongDouble(
          BigInteger.ONE.shiftLeft(PRECISION).subtract(BigInteger.ONE), MAX_EXPONENT - PRECISION);

  /**
   * Beyond this power of ten, every number of at most {@link #MAX_LENGTH} digits is infinite or
   * zero.
   */
  private static final int MAX_TEN = 20_000;

  /** The same limit as a power of two. */
  private static final int MAX_TWO = 60_000;

  /** Fractional digits shown. */
  private static final int SHOWN_DIGITS = 17;

  private static final int BASE_STEPS = 50;
  private static final int DIGIT_STEPS = 8;

  private final BigInteger mantissa;
  private final int exponent;

  private LongDouble(BigInteger mantissa, int exponent) {
    this.mantissa = mantissa;
    this.exponent = exponent;
  }

  /**
   * Parses like {@code strtold}. Returns null if the input is not a float or is out of range.
   * Infinity is accepted.
   */
  public static @Nullable LongDouble parse(byte[] bytes) {
    if (bytes.length >= MAX_LENGTH) {
      return null;
    }
    if (Integers.isStrict(bytes)) {
      return new LongDouble(BigInteger.valueOf(Integers.parseStrict(bytes)), 0);
    }
    return switch (FloatSyntax.of(bytes)) {
      case NONE -> null;
      case INFINITY -> bytes[0] == '-' ? NOT_FINITE.negated() : NOT_FINITE;
      case DECIMAL -> inRange(scan(bytes, FloatSyntax.signLength(bytes), 10));
      case HEXADECIMAL -> inRange(scan(bytes, FloatSyntax.signLength(bytes) + 2, 16));
    };
  }

  /**
   * Estimates the steps of 10 ns for parsing this text, adding it and formatting the sum. The cost
   * grows with its digits and its exponent.
   */
  public static long steps(byte[] text) {
    if (text.length >= MAX_LENGTH) {
      return 0;
    }
    int exponentPos = text.length - 2;
    while (exponentPos >= 0
        && (text[exponentPos] | 0x20) != 'e'
        && (text[exponentPos] | 0x20) != 'p') {
      exponentPos--;
    }
    long power =
        exponentPos < 0 ? 0 : Math.min(Math.abs((long) exponent(text, exponentPos + 1)), MAX_TEN);
    return BASE_STEPS + DIGIT_STEPS * (text.length + power);
  }

  /** Converts a finite 64-bit float exactly. */
  public static LongDouble of(double value) {
    if (!Double.isFinite(value)) {
      return NOT_FINITE;
    }
    long bits = Double.doubleToRawLongBits(value);
    int power = (int) (bits >>> 52) & 0x7ff;
    long fraction = bits & 0xf_ffff_ffff_ffffL;
    long magnitude = power == 0 ? fraction : fraction | (1L << 52);
    if (magnitude == 0) {
      return ZERO;
    }
    return new LongDouble(
        BigInteger.valueOf(bits < 0 ? -magnitude : magnitude), Math.max(power, 1) - 1075);
  }

  /** The sum, rounded as the hardware rounds it. */
  public LongDouble plus(LongDouble other) {
    if (!isFinite() || !other.isFinite()) {
      return NOT_FINITE;
    }
    int common = Math.min(exponent, other.exponent);
    BigInteger sum =
        mantissa
            .shiftLeft(exponent - common)
            .add(other.mantissa.shiftLeft(other.exponent - common));
    return rounded(sum, common, false);
  }

  /** The value with the opposite sign. */
  public LongDouble negated() {
    return new LongDouble(mantissa.negate(), exponent);
  }

  /** Compares exactly. Either value may be infinite. */
  public boolean isLessThan(LongDouble other) {
    int sign = mantissa.signum();
    if (sign == 0 || sign != other.mantissa.signum()) {
      return sign < other.mantissa.signum();
    }
    if (magnitude() != other.magnitude()) {
      return sign * magnitude() < sign * other.magnitude();
    }
    int common = Math.min(exponent, other.exponent);
    BigInteger aligned = mantissa.shiftLeft(exponent - common);
    return aligned.compareTo(other.mantissa.shiftLeft(other.exponent - common)) < 0;
  }

  /** The position of the highest bit. */
  private long magnitude() {
    return (long) mantissa.abs().bitLength() + exponent;
  }

  /** Whether the value is finite. */
  public boolean isFinite() {
    return exponent != NOT_FINITE.exponent;
  }

  /** Formats with 17 fractional digits, rounded half to even, without trailing zeros. */
  public byte[] format() {
    if (!isFinite()) {
      throw new IllegalStateException("cannot format a non-finite value");
    }
    if (exponent >= 0) {
      return Ascii.bytes(mantissa.shiftLeft(exponent).toString());
    }
    // m × 2^-n = m × 5^n × 10^-n
    BigDecimal exact =
        new BigDecimal(mantissa.multiply(BigInteger.valueOf(5).pow(-exponent)), -exponent);
    BigDecimal shown = exact.setScale(SHOWN_DIGITS, RoundingMode.HALF_EVEN);
    return Ascii.bytes(shown.signum() == 0 ? "0" : shown.stripTrailingZeros().toPlainString());
  }

  // ---------------------------------------------------------------- parsing

  /** Rejects values that strtold reports as out of range: overflow, or underflow to zero. */
  private static @Nullable LongDouble inRange(@Nullable LongDouble value) {
    return value == null || !value.isFinite() ? null : value;
  }

  /**
   * Parses an already validated number starting at {@code from}, taking the sign from the first
   * byte. Returns null if it underflows to zero.
   */
  private static @Nullable LongDouble scan(byte[] bytes, int from, int radix) {
    StringBuilder digits = new StringBuilder();
    int fractional = 0;
    boolean point = false;
    int pos = from;
    for (; pos < bytes.length; pos++) {
      if (bytes[pos] == '.') {
        point = true;
      } else if (FloatSyntax.isDigit(bytes[pos], radix)) {
        digits.append((char) bytes[pos]);
        fractional += point ? 1 : 0;
      } else {
        break;
      }
    }
    BigInteger number = new BigInteger(digits.toString(), radix);
    if (number.signum() == 0) {
      return ZERO;
    }
    if (bytes[0] == '-') {
      number = number.negate();
    }
    int scale = pos < bytes.length ? exponent(bytes, pos + 1) : 0;
    LongDouble value =
        radix == 16
            ? rounded(number, scale - 4 * fractional, false)
            : timesTen(number, scale - fractional);
    return value.mantissa.signum() == 0 ? null : value;
  }

  /** Parses an exponent, saturating once every result would be infinite or zero. */
  private static int exponent(byte[] bytes, int from) {
    boolean negative = bytes[from] == '-';
    int pos = negative || bytes[from] == '+' ? from + 1 : from;
    int value = 0;
    for (; pos < bytes.length && value < 10 * MAX_TWO; pos++) {
      value = value * 10 + (bytes[pos] - '0');
    }
    return negative ? -value : value;
  }

  private static LongDouble timesTen(BigInteger number, int power) {
    if (power > MAX_TEN) {
      return NOT_FINITE;
    }
    if (power < -MAX_TEN) {
      return ZERO;
    }
    if (power >= 0) {
      return rounded(number.multiply(BigInteger.TEN.pow(power)), 0, false);
    }
    BigInteger divisor = BigInteger.TEN.pow(-power);
    int shift = Math.max(0, PRECISION + 2 + divisor.bitLength() - number.bitLength());
    BigInteger[] quotient = number.shiftLeft(shift).divideAndRemainder(divisor);
    return rounded(quotient[0], -shift, quotient[1].signum() != 0);
  }

  /**
   * Rounds {@code number × 2^power} to the nearest value, half to even. {@code sticky} means that
   * the true magnitude is slightly larger.
   */
  private static LongDouble rounded(BigInteger number, int power, boolean sticky) {
    BigInteger magnitude = number.abs();
    int drop = Math.max(magnitude.bitLength() - PRECISION, MIN_EXPONENT - power);
    BigInteger truncated = magnitude;
    int exponent = power;
    if (drop > 0) {
      truncated = magnitude.shiftRight(drop);
      exponent = power + drop;
      boolean half = magnitude.testBit(drop - 1);
      boolean beyondHalf = half && (sticky || magnitude.getLowestSetBit() < drop - 1);
      if (beyondHalf || (half && truncated.testBit(0))) {
        truncated = truncated.add(BigInteger.ONE);
      }
    }
    if (truncated.signum() == 0) {
      return ZERO;
    }
    if (truncated.bitLength() + (long) exponent > MAX_EXPONENT) {
      return number.signum() < 0 ? NOT_FINITE.negated() : NOT_FINITE;
    }
    return new LongDouble(number.signum() < 0 ? truncated.negate() : truncated, exponent);
  }
}
