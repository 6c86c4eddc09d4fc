package io.flotilla.testing;

import java.math.BigDecimal;
import java.math.RoundingMode;

/**
 * The factor by which properties and simulations multiply their number of runs: {@code
 * -Dtests.scale}, or 1. Regression seeds are not scaled.
 */
public final class TestScale {
  private static final String PROPERTY = "tests.scale";

  private TestScale() {}

  /** Returns the number of runs for a test that has {@code fullSize} at scale 1, rounded up. */
  public static int of(int fullSize) {
    return of(fullSize, System.getProperty(PROPERTY, "1"));
  }

  static int of(int fullSize, String scale) {
    if (!scale.matches("[0-9]*\\.?[0-9]+") || new BigDecimal(scale).signum() == 0) {
      throw new IllegalArgumentException(
          "-D" + PROPERTY + " must be a positive number such as 0.1, not \"" + scale + "\"");
    }
    return new BigDecimal(scale)
        .multiply(BigDecimal.valueOf(fullSize))
        .setScale(0, RoundingMode.CEILING)
        .intValueExact();
  }
}
