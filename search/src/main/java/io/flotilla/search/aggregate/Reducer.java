package io.flotilla.search.aggregate;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.expression.Datum;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.function.ToIntFunction;

/** A parsed REDUCE clause. All reducers are exact. */
@FunctionalInterface
interface Reducer {
  Accumulator start();

  /** Parses the arguments of a reducer, whose name is in upper case. */
  static Reducer parse(String name, ArgumentCursor in, ToIntFunction<String> columns) {
    Reducer reducer =
        name.equals("COUNT")
            ? () -> new Statistics(Statistics.ROWS, Statistics::count)
            : parseOfColumn(name, in, columns);
    if (in.hasNext()) {
      throw in.invalid("unexpected " + SearchErrors.quoted(in.next()));
    }
    return reducer;
  }

  private static Reducer parseOfColumn(
      String name, ArgumentCursor in, ToIntFunction<String> columns) {
    int column = columns.applyAsInt(in.next());
    return switch (name) {
      case "SUM" -> () -> new Statistics(column, Statistics::sum);
      case "AVG" -> () -> new Statistics(column, Statistics::mean);
      case "MIN" -> () -> new Statistics(column, Statistics::min);
      case "MAX" -> () -> new Statistics(column, Statistics::max);
      case "STDDEV" -> () -> new Statistics(column, Statistics::standardDeviation);
      case "COUNT_DISTINCT", "COUNT_DISTINCTISH" ->
          () -> new CollectedValues(column, new HashSet<>(), values -> Datum.of(values.size()));
      case "TOLIST" ->
          () ->
              new CollectedValues(
                  column, new LinkedHashSet<>(), values -> new Datum.Items(List.copyOf(values)));
      case "QUANTILE" -> {
        double fraction = in.nextDouble();
        if (fraction > 1) {
          throw in.invalid("expected a number from 0 to 1, got " + fraction);
        }
        yield () ->
            new CollectedValues(
                column, new ArrayList<>(), values -> CollectedValues.quantile(values, fraction));
      }
      case "RANDOM_SAMPLE" -> {
        long size = in.nextLong(0);
        yield () ->
            new CollectedValues(
                column, new ArrayList<>(), values -> CollectedValues.sample(values, size));
      }
      case "FIRST_VALUE" -> {
        int by = in.accept("BY") ? columns.applyAsInt(in.next()) : Rows.ORDER;
        boolean descending = by != Rows.ORDER && in.nextIsDescending();
        yield () -> new FirstValue(column, new SortStep.Key(by, descending));
      }
      default -> throw SearchErrors.unknown("reducer", name);
    };
  }
}
