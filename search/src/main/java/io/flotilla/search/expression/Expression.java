package io.flotilla.search.expression;

import io.flotilla.search.common.Budget;

/** A parsed expression. Immutable. */
@FunctionalInterface
public interface Expression {
  /** Computes the value for a row, whose columns were assigned during parsing. */
  Datum evaluate(Datum[] row, Budget budget);
}
