package io.flotilla.statemachine.scripting.values;

import io.flotilla.statemachine.command.FeatureLevel;

/**
 * The signs of NaNs, as Redis has them on x86: an invalid operation such as {@code 0/0} gives a
 * negative one, and an operation on a NaN keeps the sign of the first.
 *
 * <p>The sign bit of a computed NaN depends on the CPU and the JIT compiler, so it is never read.
 * Instead, one bit pattern that no operation creates is the positive NaN, and all others count as
 * negative. Invariant: every NaN that a script computes or decodes passes through this class, so no
 * result depends on how a CPU propagates that pattern.
 */
public final class Nans {
  private static final long POSITIVE_BITS = 0x7ff8_0000_0000_0001L;
  private static final double POSITIVE = Double.longBitsToDouble(POSITIVE_BITS);

  private Nans() {}

  /** Whether the number is the positive NaN. */
  public static boolean isPositive(double number) {
    return Double.doubleToRawLongBits(number) == POSITIVE_BITS;
  }

  /** Returns the number, and gives it this sign if it is a NaN. */
  public static double signed(double number, boolean positive, int featureLevel) {
    if (!Double.isNaN(number)) {
      return number;
    }
    return positive && featureLevel >= FeatureLevel.SIGNED_NANS ? POSITIVE : Double.NaN;
  }

  /** Returns the result of an operation on x and y, and sets its sign if it is a NaN. */
  public static double result(double result, double x, double y) {
    if (!Double.isNaN(result)) {
      return result;
    }
    return isPositive(Double.isNaN(x) ? x : y) ? POSITIVE : Double.NaN;
  }

  /** Decodes a double. */
  public static double fromBits(long bits, int featureLevel) {
    return signed(Double.longBitsToDouble(bits), bits >= 0, featureLevel);
  }

  /** Decodes a float. */
  public static double fromFloatBits(int bits, int featureLevel) {
    return signed(Float.intBitsToFloat(bits), bits >= 0, featureLevel);
  }

  /** Whether the number is a NaN whose encoding has the sign bit. */
  public static boolean isNegative(double number) {
    return Double.isNaN(number) && !isPositive(number);
  }
}
