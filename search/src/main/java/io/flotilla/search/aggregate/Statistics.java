package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The accumulator for COUNT, SUM, AVG, MIN, MAX and STDDEV. It skips values that are not numbers.
 */
final class Statistics implements Accumulator {
  /** The column for counting rows. */
  static final int ROWS = -1;

  private final int column;
  private final Function<Statistics, Double> result;
  private double count;
  private double sum;
  private double min = Double.POSITIVE_INFINITY;
  private double max = Double.NEGATIVE_INFINITY;
  private double squaredDeviations;

  Statistics(int column, Function<Statistics, Double> result) {
    this.column = column;
    this.result = result;
  }

  @Override
  public void add(Datum[] row, Budget budget) {
    Datum value = column == ROWS ? Datum.of(1) : row[column];
    budget.work(value.bytes() / 8);
    double number = value.number();
    if (!Double.isNaN(number)) {
      combine(1, number, number, number, 0);
    }
  }

  @Override
  public List<Datum> state() {
    return count == 0
        ? List.of()
        : Stream.of(count, sum, min, max, squaredDeviations).map(Datum::of).toList();
  }

  @Override
  public void merge(List<Datum> state, Budget budget) {
    double[] other = state.stream().mapToDouble(Datum::number).toArray();
    if (other.length > 0) {
      combine(other[0], other[1], other[2], other[3], other[4]);
    }
  }

  /** Combines the deviations with the formula of Chan, Golub and LeVeque. */
  private void combine(
      double otherCount,
      double otherSum,
      double otherMin,
      double otherMax,
      double otherDeviations) {
    double delta = count == 0 ? 0 : otherSum / otherCount - mean();
    squaredDeviations +=
        otherDeviations + delta * delta * count * otherCount / (count + otherCount);
    count += otherCount;
    sum += otherSum;
    min = Math.min(min, otherMin);
    max = Math.max(max, otherMax);
  }

  @Override
  public Datum result() {
    return Datum.of(result.apply(this));
  }

  double count() {
    return count;
  }

  double sum() {
    return sum;
  }

  double mean() {
    return sum / count;
  }

  double min() {
    return min;
  }

  double max() {
    return max;
  }

  double standardDeviation() {
    return count < 2 ? 0 : Math.sqrt(squaredDeviations / (count - 1));
  }
}
