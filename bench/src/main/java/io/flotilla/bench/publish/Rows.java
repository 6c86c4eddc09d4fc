package io.flotilla.bench.publish;

import io.flotilla.bench.server.BenchException;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;

/**
 * A selection of one benchmark's rows.
 *
 * @param description the benchmark and the conditions of the selection, for error messages
 */
record Rows(String description, List<JsonNode> rows) {
  private static final int MIN_ROUNDS = 3;

  /** Selects the rows in which a field has this value. */
  Rows where(String field, String value) {
    return new Rows(
        description + ", " + field + " '" + value + "'",
        rows.stream().filter(row -> row.path(field).asString("").equals(value)).toList());
  }

  /** Selects the rows in which a field matches a regular expression. */
  Rows matching(String field, String regex) {
    return new Rows(
        description + ", " + field + " '" + regex + "'",
        rows.stream().filter(row -> row.path(field).asString("").matches(regex)).toList());
  }

  /** Selects the rows that do not satisfy a condition. */
  Rows except(Predicate<JsonNode> omitted) {
    return new Rows(description, rows.stream().filter(omitted.negate()).toList());
  }

  /** Selects the rows of one server. */
  Rows of(String target) {
    return where("target", target);
  }

  boolean has(String field) {
    return rows.stream().anyMatch(row -> row.hasNonNull(field));
  }

  /** Returns the distinct values of a field in row order. There is at least one. */
  List<String> values(String field) {
    return distinct(field).stream().map(JsonNode::asString).toList();
  }

  /** Returns the value of a field, on which all rows that have the field must agree. */
  double number(String field) {
    List<JsonNode> found = distinct(field);
    if (found.size() > 1 || !found.getFirst().isNumber()) {
      throw new BenchException(description + ": '" + field + "' is not one number: " + found);
    }
    return found.getFirst().asDouble();
  }

  /** Returns the sum of a count over the rows that have it. There is at least one. */
  long total(String field) {
    return all(field).stream().mapToLong(JsonNode::asLong).sum();
  }

  /** Returns the rounds of a figure, which exactly one row must list. */
  Measurement rounds(String figure) {
    List<JsonNode> found = all("rounds");
    if (found.size() > 1) {
      throw new BenchException(description + ": several rows have rounds");
    }
    return measurement(figure, found.getFirst().path(figure).valueStream().toList());
  }

  /** Returns a figure of a benchmark that reports each round as a row. */
  Measurement column(String field) {
    return measurement(field, all(field));
  }

  private Measurement measurement(String figure, List<JsonNode> values) {
    if (values.size() < MIN_ROUNDS || !values.stream().allMatch(JsonNode::isNumber)) {
      throw new BenchException(
          "%s: '%s' needs numbers from at least %s rounds, but has %s"
              .formatted(description, figure, MIN_ROUNDS, values));
    }
    return new Measurement(values.stream().map(JsonNode::asDouble).toList());
  }

  static String format(double value, int places) {
    if (!Double.isFinite(value)) {
      throw new BenchException("cannot publish " + value + ": a ratio's divisor is zero");
    }
    return String.format(Locale.ROOT, "%,." + places + "f", value);
  }

  private List<JsonNode> distinct(String field) {
    return all(field).stream().distinct().toList();
  }

  private List<JsonNode> all(String field) {
    List<JsonNode> found =
        rows.stream().filter(row -> row.hasNonNull(field)).map(row -> row.path(field)).toList();
    if (found.isEmpty()) {
      throw new BenchException(description + ": no row has '" + field + "'");
    }
    return found;
  }
}
