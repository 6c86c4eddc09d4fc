package io.flotilla.search.expression;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.GeoPoint;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.Utf8;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.function.DoubleUnaryOperator;
import java.util.function.Function;
import java.util.function.ToLongFunction;

/** A call in an expression, and the table of all functions. */
record FunctionCall(String name, List<Expression> arguments) {
  private interface Body {
    Datum apply(Datum[] values, Budget budget);
  }

  /** Looks up the function, and checks the number of arguments. */
  Expression bind() {
    return switch (name) {
      case "exists" -> call(1, 1, (values, budget) -> Datum.of(values[0].exists()));
      case "case" -> conditional();
      case "abs" -> math(Math::abs);
      case "ceil" -> math(Math::ceil);
      case "floor" -> math(Math::floor);
      case "sqrt" -> math(Math::sqrt);
      case "exp" -> math(StrictMath::exp);
      case "log" -> math(StrictMath::log);
      case "log2" -> math(x -> StrictMath.log(x) / StrictMath.log(2));
      case "to_number" -> math(x -> x);
      case "to_str" -> string(Datum::of);
      case "lower" -> string(text -> Datum.of(Utf8.lower(text)));
      case "upper" -> string(text -> Datum.of(Utf8.upper(text)));
      case "strlen" -> string(text -> Datum.of(text.length()));
      case "startswith" ->
          strict(2, 2, (values, budget) -> Datum.of(values[0].text().startsWith(values[1].text())));
      case "contains" -> strict(2, 2, StringFunctions::contains);
      case "substr" -> strict(3, 3, (values, budget) -> StringFunctions.substring(values));
      case "split" -> strict(1, 3, StringFunctions::split);
      case "format" ->
          call(1, Integer.MAX_VALUE, (values, budget) -> StringFunctions.format(values));
      case "timefmt" -> strict(1, 2, TimeFunctions::format);
      case "parsetime" -> strict(2, 2, TimeFunctions::parse);
      case "minute" -> time(time -> time.truncatedTo(ChronoUnit.MINUTES).toEpochSecond());
      case "hour" -> time(time -> time.truncatedTo(ChronoUnit.HOURS).toEpochSecond());
      case "day" -> time(time -> time.truncatedTo(ChronoUnit.DAYS).toEpochSecond());
      case "month" ->
          time(time -> time.truncatedTo(ChronoUnit.DAYS).withDayOfMonth(1).toEpochSecond());
      case "dayofweek" -> time(time -> time.getDayOfWeek().getValue() % 7);
      case "dayofmonth" -> time(ZonedDateTime::getDayOfMonth);
      case "dayofyear" -> time(time -> time.getDayOfYear() - 1);
      case "monthofyear" -> time(time -> time.getMonthValue() - 1);
      case "year" -> time(ZonedDateTime::getYear);
      case "geodistance" -> strict(2, 4, (values, budget) -> geoDistance(values));
      case "matched_terms" -> throw SearchErrors.unsupported(name);
      default -> throw SearchErrors.unknown("function name", name);
    };
  }

  private Expression conditional() {
    checkCount(3, 3);
    return (row, budget) ->
        arguments
            .get(arguments.getFirst().evaluate(row, budget).isTrue() ? 1 : 2)
            .evaluate(row, budget);
  }

  private Expression math(DoubleUnaryOperator function) {
    return strict(1, 1, (values, budget) -> Datum.of(function.applyAsDouble(values[0].number())));
  }

  private Expression string(Function<String, Datum> function) {
    return strict(1, 1, (values, budget) -> function.apply(values[0].text()));
  }

  private Expression time(ToLongFunction<ZonedDateTime> function) {
    return strict(
        1,
        1,
        (values, budget) ->
            TimeFunctions.apply(values[0], time -> Datum.of((double) function.applyAsLong(time))));
  }

  /** A function whose result is null unless all of its arguments exist. */
  private Expression strict(int min, int max, Body body) {
    return call(
        min,
        max,
        (values, budget) ->
            Arrays.stream(values).allMatch(Datum::exists)
                ? body.apply(values, budget)
                : Datum.None.NULL);
  }

  /** Reserves memory for a result that is as large as the arguments together. */
  private Expression call(int min, int max, Body body) {
    checkCount(min, max);
    return (row, budget) -> {
      Datum[] values = new Datum[arguments.size()];
      for (int i = 0; i < values.length; i++) {
        values[i] = arguments.get(i).evaluate(row, budget);
        budget.memory(values[i].bytes());
      }
      return body.apply(values, budget);
    };
  }

  private void checkCount(int min, int max) {
    if (arguments.size() < min || arguments.size() > max) {
      throw SearchErrors.badArgument(name, "wrong number of arguments: " + arguments.size());
    }
  }

  /** Each of the two positions is one string or two numbers. */
  private static Datum geoDistance(Datum[] values) {
    int second = values.length > 2 && !Double.isNaN(values[0].number()) ? 2 : 1;
    double meters = point(values, 0, second).metersTo(point(values, second, values.length));
    return Datum.of(Math.rint(meters * 100) / 100);
  }

  private static GeoPoint point(Datum[] values, int from, int to) {
    return to - from == 2
        ? new GeoPoint(values[from].number(), values[from + 1].number())
        : GeoPoint.parse(values[from].text());
  }
}
