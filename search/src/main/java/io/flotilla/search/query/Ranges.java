package io.flotilla.search.query;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.GeoPoint;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.FieldClauses;
import io.flotilla.search.schema.FieldType;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.commands.geo.DistanceUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Parses numeric ranges, comparisons and circles. */
final class Ranges {
  private static final int CIRCLE_VALUES = 4;

  private Ranges() {}

  /** Parses what follows {@code [}: a number, two bounds, or a position, a radius and a unit. */
  static Clause bracketed(Scope scope, TextCursor in, QueryOptions options) {
    List<String> values = new ArrayList<>();
    do {
      values.add((in.accept("(") ? "(" : "") + value(in, options));
      in.accept(",");
    } while (values.size() < CIRCLE_VALUES && !in.isAt("]"));
    in.expect("]");
    return switch (values.size()) {
      case 1, 2 -> numeric(scope, values.getFirst(), values.getLast());
      case CIRCLE_VALUES -> circle(scope, ArgumentCursor.of("GEO", values));
      default -> throw in.error("expected a range or a circle");
    };
  }

  /** Parses an operator and a number, as in {@code @price>=5}. */
  static Clause comparison(Scope scope, TextCursor in, QueryOptions options) {
    String operator =
        Stream.of("==", "!=", "<=", ">=", "<", ">")
            .filter(in::accept)
            .findFirst()
            .orElseThrow(() -> in.error("expected :"));
    String bound = (operator.length() == 1 ? "(" : "") + Doubles.format(number(value(in, options)));
    Clause range =
        numeric(
            scope,
            operator.startsWith("<") ? "-inf" : bound,
            operator.startsWith(">") ? "inf" : bound);
    return operator.equals("!=") ? range.negated() : range;
  }

  static Clause numeric(Scope scope, String lower, String upper) {
    double min = bound(lower, Double.POSITIVE_INFINITY);
    double max = bound(upper, Double.NEGATIVE_INFINITY);
    return scope.any(FieldType.NUMERIC, field -> FieldClauses.range(field, min, max));
  }

  static Clause circle(Scope scope, ArgumentCursor in) {
    GeoPoint center = new GeoPoint(number(in.next()), number(in.next()));
    double radius = in.nextDouble();
    double meters = in.nextEnum(DistanceUnit.class).toMeters(radius);
    return scope.any(FieldType.GEO, field -> FieldClauses.circle(field, center, meters));
  }

  /** Reads a number or a keyword, which may be a parameter. */
  static String value(TextCursor in, QueryOptions options) {
    boolean isNegated = in.accept("-");
    in.accept("+");
    String value =
        options.value(
            in, "a value", c -> c == '.' || c == '-' || c == '+' || TextCursor.isWordCharacter(c));
    return isNegated ? Doubles.format(-number(value)) : value;
  }

  /** The inclusive form of a bound, or NaN if it excludes all numbers. */
  private static double bound(String text, double inward) {
    if (!text.startsWith("(")) {
      return number(text);
    }
    double excluded = number(text.substring(1));
    return excluded == inward ? Double.NaN : Math.nextAfter(excluded, inward) + 0.0;
  }

  private static double number(String text) {
    double number = Doubles.parse(Ascii.bytes(text));
    if (Double.isNaN(number)) {
      throw new CommandException(
          "Syntax error: expected a number, got " + SearchErrors.quoted(text));
    }
    return number + 0.0;
  }
}
