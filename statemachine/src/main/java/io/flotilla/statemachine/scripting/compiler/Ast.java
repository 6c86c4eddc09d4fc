package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Abstract syntax tree of a script.
 *
 * <p>Nesting is limited to 199 levels, so most of a tree can be traversed recursively. The
 * exceptions are left-associative chains: {@code a + b + c …}, {@code a.b.c …}, {@code f()()() …},
 * {@code a and b and c …}. Their depth is unlimited, so they must be traversed iteratively.
 */
final class Ast {
  private Ast() {}

  /** An expression node. */
  sealed interface Expression {}

  record Nil() implements Expression {}

  record BooleanLiteral(boolean value) implements Expression {}

  record NumberLiteral(double value) implements Expression {}

  record StringLiteral(LuaString value) implements Expression {}

  /** The vararg expression {@code ...}. */
  record Vararg() implements Expression {}

  record FunctionValue(Function function) implements Expression {}

  /** A local variable of the current function or an enclosing one. */
  record Local(Variable variable) implements Expression {}

  record Global(LuaString name) implements Expression {}

  /** {@code object[key]} and {@code object.key}. */
  record Index(Expression object, Expression key, int line) implements Expression {}

  /** {@code function(arguments)}, or {@code function:method(arguments)}. */
  record Call(Expression function, @Nullable LuaString method, List<Expression> arguments, int line)
      implements Expression {}

  /** Arithmetic or a comparison. */
  record Binary(Token operator, Expression left, Expression right, int line)
      implements Expression {}

  /** {@code left .. right}. */
  record Concat(Expression left, Expression right, int line) implements Expression {}

  /** {@code and}, {@code or}. */
  record Logical(boolean isAnd, Expression left, Expression right) implements Expression {}

  /** {@code not}, {@code -}, {@code #}. */
  record Unary(Token operator, Expression operand, int line) implements Expression {}

  /** {@code (inner)}: adjusts a multi-valued expression to one value. */
  record Parenthesized(Expression inner) implements Expression {}

  /** A table constructor: {@code {key = value, value}}. */
  record Table(List<Field> fields, int line) implements Expression {}

  /** A field of a table constructor; without a key it gets the next index 1, 2, 3 …. */
  record Field(@Nullable Expression key, Expression value) {}

  /** A statement node. */
  sealed interface Statement {}

  record Block(List<Statement> statements) implements Statement {}

  record LocalStatement(List<Variable> variables, List<Expression> values, int line)
      implements Statement {}

  record LocalFunction(Variable variable, Function function, int line) implements Statement {}

  record Assignment(List<Expression> targets, List<Expression> values, int line)
      implements Statement {}

  record CallStatement(Call call) implements Statement {}

  record While(Expression condition, Block body, int line) implements Statement {}

  record Repeat(Block body, Expression condition, int line) implements Statement {}

  /** Conditions with their blocks, plus one more block if there is an {@code else}. */
  record If(List<Expression> conditions, List<Block> blocks, int line) implements Statement {}

  record NumericFor(
      Variable variable,
      Expression first,
      Expression last,
      @Nullable Expression step,
      Block body,
      int line)
      implements Statement {}

  record GenericFor(List<Variable> variables, List<Expression> values, Block body, int line)
      implements Statement {}

  record Return(List<Expression> values, int line) implements Statement {}

  record Break(int line) implements Statement {}

  /** A function or the main chunk. */
  static final class Function {
    final @Nullable Function enclosing;
    final int firstLine;
    final List<Variable> parameters = new ArrayList<>();
    boolean isVararg;

    /** Whether the body uses {@code ...}. */
    boolean usesVararg;

    /** The implicit {@code arg} table of a vararg function that does not use {@code ...}. */
    @Nullable Variable argTable;

    Block body = new Block(List.of());
    int lastLine;

    /** The variables in scope during parsing. */
    final Map<LuaString, Variable> scope = new LinkedHashMap<>();

    int variables;

    Function(@Nullable Function enclosing, int firstLine) {
      this.enclosing = enclosing;
      this.firstLine = firstLine;
    }
  }
}
