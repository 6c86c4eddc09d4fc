package io.flotilla.search.expression;

import io.flotilla.search.common.SearchErrors;
import java.util.function.DoubleBinaryOperator;

/** A binary operator. A symbol is declared before the symbols that are its prefixes. */
enum Operator {
  OR("||", 0),
  AND("&&", 1),
  EQUAL("==", 2),
  UNEQUAL("!=", 2),
  AT_MOST("<=", 2),
  AT_LEAST(">=", 2),
  LESS("<", 2),
  GREATER(">", 2),
  PLUS("+", 3),
  MINUS("-", 3),
  TIMES("*", 4),
  DIVIDE("/", 4),
  MODULO("%", 4),
  POWER("^", 5);

  final String symbol;
  final int precedence;

  Operator(String symbol, int precedence) {
    this.symbol = symbol;
    this.precedence = precedence;
  }

  /** Whether the result does not depend on the right operand. */
  boolean isDecidedBy(Datum left) {
    return this == (left.isTrue() ? OR : AND);
  }

  Datum apply(Datum a, Datum b) {
    return switch (this) {
      case OR -> Datum.of(a.isTrue() || b.isTrue());
      case AND -> Datum.of(a.isTrue() && b.isTrue());
      case EQUAL -> Datum.of(compare(a, b) == 0);
      case UNEQUAL -> Datum.of(compare(a, b) != 0);
      case AT_MOST -> Datum.of(compare(a, b) <= 0);
      case AT_LEAST -> Datum.of(compare(a, b) >= 0);
      case LESS -> Datum.of(compare(a, b) < 0);
      case GREATER -> Datum.of(compare(a, b) > 0);
      case PLUS -> calculate(a, b, Double::sum);
      case MINUS -> calculate(a, b, (x, y) -> x - y);
      case TIMES -> calculate(a, b, (x, y) -> x * y);
      case DIVIDE -> calculate(a, b, (x, y) -> y == 0 ? Double.NaN : x / y);
      case MODULO -> calculate(a, b, (x, y) -> x % y);
      case POWER -> calculate(a, b, Operator::power);
    };
  }

  /** Compares as numbers if either is one. Returns NaN if the values have no order. */
  private static double compare(Datum a, Datum b) {
    if (!a.exists() || !b.exists()) {
      return a.exists() == b.exists() ? 0 : Double.NaN;
    }
    if (a instanceof Datum.Numeric || b instanceof Datum.Numeric) {
      return a.number() == b.number() ? 0 : a.number() - b.number();
    }
    return a.text().compareTo(b.text());
  }

  private Datum calculate(Datum a, Datum b, DoubleBinaryOperator function) {
    return a.exists() && b.exists()
        ? Datum.of(function.applyAsDouble(operand(a), operand(b)))
        : Datum.None.NULL;
  }

  private double operand(Datum value) {
    double number = value.number();
    if (Double.isNaN(number) && !(value instanceof Datum.Numeric)) {
      throw SearchErrors.badArgument(
          symbol, "expected a number, got " + SearchErrors.quoted(value.text()));
    }
    return number;
  }

  /** C's {@code pow}, which differs from Java's for a base of 1 or −1. */
  private static double power(double base, double exponent) {
    return base == 1 || (base == -1 && Double.isInfinite(exponent))
        ? 1
        : StrictMath.pow(base, exponent);
  }
}
