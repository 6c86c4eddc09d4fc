package io.flotilla.bench.publish;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.List;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/** A chart's axis, which extends from the first of its ascending ticks to the last. */
record Axis(List<Double> ticks, DoubleUnaryOperator scale) {
  private static final int MAX_STEPS = 5;

  static Axis linear(List<Double> ticks) {
    return new Axis(ticks, DoubleUnaryOperator.identity());
  }

  static Axis logarithmic(List<Double> ticks) {
    return new Axis(ticks, StrictMath::log);
  }

  /** Returns a linear axis with round ticks from zero to at least {@code max}. */
  static Axis fromZero(double max) {
    double top = max > 0 ? max : 1;
    double unit = StrictMath.pow(10, Math.floor(StrictMath.log10(top / MAX_STEPS)));
    double step =
        DoubleStream.of(unit, 2 * unit, 5 * unit)
            .filter(candidate -> candidate * MAX_STEPS >= top)
            .findFirst()
            .orElse(10 * unit);
    return linear(
        IntStream.rangeClosed(0, (int) Math.ceil(top / step)).mapToObj(i -> i * step).toList());
  }

  /** Returns the distance of a value from the start of an axis of this length. */
  long offset(double value, int length) {
    double start = scale.applyAsDouble(ticks.getFirst());
    double end = scale.applyAsDouble(ticks.getLast());
    return Math.round(length * (scale.applyAsDouble(value) - start) / (end - start));
  }

  /** Formats a tick, such as "0.5", "20k" or "1.5M". */
  static String label(double tick) {
    if (tick >= 1e6) {
      return label(tick / 1e6) + "M";
    }
    if (tick >= 1e3) {
      return label(tick / 1e3) + "k";
    }
    return new BigDecimal(tick, MathContext.DECIMAL32).stripTrailingZeros().toPlainString();
  }
}
