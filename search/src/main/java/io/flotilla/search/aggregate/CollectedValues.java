package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;

/** The accumulator for reducers that need all values of a column, or all distinct ones. */
record CollectedValues(
    int column, Collection<Datum> state, Function<Collection<Datum>, Datum> finisher)
    implements Accumulator {
  private static final int ENTRY_BYTES = 40;

  @Override
  public void add(Datum[] row, Budget budget) {
    merge(row[column].items(), budget);
  }

  @Override
  public void merge(List<Datum> values, Budget budget) {
    for (Datum value : values) {
      budget.work(value.bytes() / 8);
      if (state.add(value)) {
        budget.hold(ENTRY_BYTES + value.bytes());
      }
    }
  }

  @Override
  public Datum result() {
    return finisher.apply(state);
  }

  /** The smallest number that is not below this fraction of the numbers. */
  static Datum quantile(Collection<Datum> values, double fraction) {
    double[] numbers =
        values.stream().mapToDouble(Datum::number).filter(x -> !Double.isNaN(x)).sorted().toArray();
    int rank =
        Math.max(
            1,
            (int)
                Math.ceil(
                    BigDecimal.valueOf(fraction)
                        .multiply(BigDecimal.valueOf(numbers.length))
                        .doubleValue()));
    return Datum.of(numbers.length == 0 ? Double.NaN : numbers[rank - 1]);
  }

  static Datum sample(Collection<Datum> values, long size) {
    List<Datum> shuffled = new ArrayList<>(values);
    Collections.shuffle(shuffled);
    return new Datum.Items(shuffled.stream().limit(size).toList());
  }
}
