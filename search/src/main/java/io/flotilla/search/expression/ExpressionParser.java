package io.flotilla.search.expression;

import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.TextCursor;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.ToIntFunction;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Parses an expression by recursive descent. */
public final class ExpressionParser {
  private final TextCursor in;
  private final ToIntFunction<String> columns;
  private final UnaryOperator<String> parameters;

  private ExpressionParser(
      TextCursor text, ToIntFunction<String> columns, UnaryOperator<String> parameters) {
    this.in = text;
    this.columns = columns;
    this.parameters = parameters;
  }

  /**
   * Parses an expression.
   *
   * @param columns returns the column of a property, or throws
   * @param parameters returns the value of a parameter, or throws
   */
  public static Expression parse(
      TextCursor text, ToIntFunction<String> columns, UnaryOperator<String> parameters) {
    ExpressionParser parser = new ExpressionParser(text, columns, parameters);
    Expression expression = parser.chain(0);
    parser.in.expectEnd();
    return expression;
  }

  /** Parses operators of at least this precedence. A loop evaluates them, however many they are. */
  private Expression chain(int precedence) {
    Expression first = operand();
    List<Operator> operators = new ArrayList<>();
    List<Expression> operands = new ArrayList<>();
    for (Operator next = operator(precedence); next != null; next = operator(precedence)) {
      operators.add(next);
      operands.add(next == Operator.POWER ? nested(next.precedence) : chain(next.precedence + 1));
    }
    if (operators.isEmpty()) {
      return first;
    }
    return (row, budget) -> {
      Datum left = first.evaluate(row, budget);
      for (int i = 0; i < operators.size(); i++) {
        Operator operator = operators.get(i);
        Datum right = operator.isDecidedBy(left) ? left : operands.get(i).evaluate(row, budget);
        budget.work((left.bytes() + right.bytes()) / 8);
        left = operator.apply(left, right);
      }
      return left;
    };
  }

  private Expression nested(int precedence) {
    return in.nested(() -> chain(precedence));
  }

  private @Nullable Operator operator(int precedence) {
    for (Operator operator : Operator.values()) {
      if (operator.precedence >= precedence && in.accept(operator.symbol)) {
        return operator;
      }
    }
    return null;
  }

  private Expression operand() {
    if (in.accept("(")) {
      Expression inner = nested(0);
      in.expect(")");
      return inner;
    }
    in.countTerm();
    if (in.accept("!")) {
      Expression inner = in.nested(this::operand);
      return (row, budget) -> Datum.of(!inner.evaluate(row, budget).isTrue());
    }
    if (in.accept("@")) {
      int column = columns.applyAsInt(name());
      return (row, budget) -> row[column];
    }
    if (in.accept("$")) {
      return constant(Datum.of(parameters.apply(name())));
    }
    int next = in.peek();
    if (next == '-' || next == '+') {
      Datum sign = Datum.of(in.next() == '-' ? -1 : 1);
      Expression inner = in.nested(this::operand);
      return (row, budget) -> Operator.TIMES.apply(sign, inner.evaluate(row, budget));
    }
    if (next == '"' || next == '\'') {
      return constant(Datum.of(TextCursor.unescape(in.readQuotedRaw())));
    }
    String word = name().toLowerCase(Locale.ROOT);
    return in.accept("(") ? call(word) : constant(literal(word));
  }

  private Datum literal(String word) {
    if (word.equals("null")) {
      return Datum.None.NULL;
    }
    boolean hasSignedExponent = word.endsWith("e") && (in.ahead(0) == '-' || in.ahead(0) == '+');
    double number = Datum.of(hasSignedExponent ? word + in.next() + name() : word).number();
    if (Double.isNaN(number)) {
      throw in.error("unknown symbol " + SearchErrors.quoted(word));
    }
    return Datum.of(number);
  }

  private Expression call(String function) {
    List<Expression> arguments = new ArrayList<>();
    if (!in.isAt(")")) {
      do {
        arguments.add(nested(0));
      } while (in.accept(","));
    }
    in.expect(")");
    return new FunctionCall(function, arguments).bind();
  }

  private String name() {
    return in.read("a name or a value", c -> c == '.' || TextCursor.isWordCharacter(c));
  }

  private static Expression constant(Datum value) {
    return (row, budget) -> value;
  }
}
