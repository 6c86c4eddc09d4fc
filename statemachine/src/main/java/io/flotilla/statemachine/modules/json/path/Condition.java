package io.flotilla.statemachine.modules.json.path;

import io.flotilla.statemachine.modules.json.document.JsonNode;
import java.util.List;

/** The expression of a filter. */
sealed interface Condition {
  record Any(List<Condition> alternatives) implements Condition {}

  record All(List<Condition> requirements) implements Condition {}

  record Not(Condition negated) implements Condition {}

  record Exists(Query query) implements Condition {}

  record Comparison(Operand left, Operator operator, Operand right) implements Condition {}

  /** {@code =~} with a literal pattern, which is compiled once. */
  record Contains(Operand text, BoundedRegex regex) implements Condition {}

  enum Operator {
    EQUAL("=="),
    NOT_EQUAL("!="),
    MATCHES("=~"),
    LESS_OR_EQUAL("<="),
    GREATER_OR_EQUAL(">="),
    LESS("<"),
    GREATER(">");

    final String symbol;

    Operator(String symbol) {
      this.symbol = symbol;
    }
  }

  /** One side of a comparison. */
  sealed interface Operand {}

  record Literal(JsonNode value) implements Operand {}

  /** A path from {@code $} or {@code @}. It has a value only if it selects exactly one. */
  record Query(boolean fromRoot, List<Segment> segments) implements Operand {}
}
