package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Recursive descent parser for the grammar in the Lua 5.1 reference manual. Also resolves names to
 * variables. Error messages match Lua's.
 */
final class Parser {
  /** Maximum nesting of blocks, parentheses and right operands. Source: observed on Redis. */
  private static final int MAX_SYNTAX_DEPTH = 199;

  /** Source: the manual's limits, observed on Redis. */
  private static final int MAX_LOCALS = 200;

  private static final int MAX_ASSIGNMENT_TARGETS = 198;

  /** Precedence of unary operators. */
  private static final int UNARY_PRECEDENCE = 8;

  private final Scanner scanner;
  private Ast.Function function;
  private int depth;
  private int loopDepth;

  private Parser(Scanner scanner) {
    this.scanner = scanner;
    function = new Ast.Function(null, 0);
  }

  /** Parses a chunk into a syntax tree. */
  static Ast.Function parse(Scanner scanner) {
    Parser parser = new Parser(scanner);
    parser.function.isVararg = true;
    scanner.advance();
    parser.function.body = parser.block();
    if (scanner.token != Token.EOF) {
      throw parser.expected(Token.EOF);
    }
    parser.function.lastLine = scanner.line;
    return parser.function;
  }

  // ---- tokens

  private LuaError expected(Token token) {
    return scanner.syntaxError("'" + token.spelling + "' expected");
  }

  private boolean accept(Token token) {
    if (scanner.token == token) {
      scanner.advance();
      return true;
    }
    return false;
  }

  private void expect(Token token) {
    if (!accept(token)) {
      throw expected(token);
    }
  }

  /** Consumes the token that closes a construct opened on the given line. */
  private void expectClosing(Token token, Token opening, int line) {
    if (scanner.token != token && line != scanner.line) {
      throw scanner.syntaxError(
          "'"
              + token.spelling
              + "' expected (to close '"
              + opening.spelling
              + "' at line "
              + line
              + ")");
    }
    expect(token);
  }

  private LuaString name() {
    LuaString name = scanner.content;
    expect(Token.NAME);
    return name;
  }

  private void enterLevel() {
    if (++depth > MAX_SYNTAX_DEPTH) {
      throw scanner.errorAtLine("chunk has too many syntax levels", scanner.line);
    }
  }

  // ---- variables

  private Variable declare(LuaString name) {
    if (++function.variables > MAX_LOCALS) {
      throw tooMany(MAX_LOCALS, "local variables");
    }
    Variable variable = new Variable(name, function, function.scope.get(name));
    function.scope.put(name, variable);
    return variable;
  }

  private LuaError tooMany(int limit, String what) {
    String where =
        function.firstLine == 0 ? "main function" : "function at line " + function.firstLine;
    return scanner.errorAtLine(where + " has more than " + limit + " " + what, scanner.line);
  }

  private void removeFromScope(List<Variable> variables) {
    for (int i = variables.size() - 1; i >= 0; i--) {
      Variable variable = variables.get(i);
      function.variables--;
      if (variable.shadowed == null) {
        function.scope.remove(variable.name);
      } else {
        function.scope.put(variable.name, variable.shadowed);
      }
    }
  }

  private Ast.Expression resolve(LuaString name) {
    for (Ast.Function current = function; current != null; current = current.enclosing) {
      Variable variable = current.scope.get(name);
      if (variable != null) {
        variable.captured |= current != function;
        return new Ast.Local(variable);
      }
    }
    return new Ast.Global(name);
  }

  // ---- statements

  private Ast.Block block() {
    List<Variable> declared = new ArrayList<>();
    Ast.Block block = openBlock(declared);
    removeFromScope(declared);
    return block;
  }

  /** Parses a block whose variables stay in scope until the caller removes them. */
  private Ast.Block openBlock(List<Variable> declared) {
    enterLevel();
    List<Ast.Statement> statements = new ArrayList<>();
    boolean last = false;
    while (!last && !endsBlock()) {
      last = scanner.token == Token.RETURN || scanner.token == Token.BREAK;
      statements.add(statement(declared));
      accept(Token.SEMICOLON);
    }
    depth--;
    return new Ast.Block(statements);
  }

  private boolean endsBlock() {
    return switch (scanner.token) {
      case ELSE, ELSEIF, END, UNTIL, EOF -> true;
      default -> false;
    };
  }

  private Ast.Statement statement(List<Variable> declared) {
    int line = scanner.line;
    return switch (scanner.token) {
      case IF -> ifStatement(line);
      case WHILE -> {
        scanner.advance();
        Ast.Expression condition = expression();
        expect(Token.DO);
        Ast.Block body = loopBody();
        expectClosing(Token.END, Token.WHILE, line);
        yield new Ast.While(condition, body, line);
      }
      case DO -> {
        scanner.advance();
        Ast.Block body = block();
        expectClosing(Token.END, Token.DO, line);
        yield body;
      }
      case FOR -> forStatement(line);
      case REPEAT -> repeatStatement(line);
      case FUNCTION -> functionStatement(line);
      case LOCAL -> {
        scanner.advance();
        yield accept(Token.FUNCTION)
            ? localFunction(declared, line)
            : localStatement(declared, line);
      }
      case RETURN -> {
        scanner.advance();
        boolean none = endsBlock() || scanner.token == Token.SEMICOLON;
        yield new Ast.Return(none ? List.of() : expressions(), line);
      }
      case BREAK -> {
        scanner.advance();
        if (loopDepth == 0) {
          throw scanner.syntaxError("no loop to break");
        }
        yield new Ast.Break(line);
      }
      default -> expressionStatement(line);
    };
  }

  private Ast.Block loopBody() {
    loopDepth++;
    Ast.Block body = block();
    loopDepth--;
    return body;
  }

  private Ast.Statement ifStatement(int line) {
    List<Ast.Expression> conditions = new ArrayList<>();
    List<Ast.Block> blocks = new ArrayList<>();
    do {
      scanner.advance();
      conditions.add(expression());
      expect(Token.THEN);
      blocks.add(block());
    } while (scanner.token == Token.ELSEIF);
    if (accept(Token.ELSE)) {
      blocks.add(block());
    }
    expectClosing(Token.END, Token.IF, line);
    return new Ast.If(conditions, blocks, line);
  }

  private Ast.Statement repeatStatement(int line) {
    scanner.advance();
    List<Variable> declared = new ArrayList<>();
    loopDepth++;
    Ast.Block body = openBlock(declared);
    loopDepth--;
    expectClosing(Token.UNTIL, Token.REPEAT, line);
    Ast.Expression condition = expression();
    removeFromScope(declared);
    return new Ast.Repeat(body, condition, line);
  }

  private Ast.Statement forStatement(int line) {
    scanner.advance();
    LuaString first = name();
    // a for loop has three hidden control variables
    function.variables += 3;
    Ast.Statement loop;
    switch (scanner.token) {
      case ASSIGN -> {
        scanner.advance();
        Ast.Expression from = expression();
        expect(Token.COMMA);
        Ast.Expression to = expression();
        Ast.Expression step = accept(Token.COMMA) ? expression() : null;
        expect(Token.DO);
        List<Variable> variables = List.of(declare(first));
        Ast.Block body = loopBody();
        removeFromScope(variables);
        loop = new Ast.NumericFor(variables.getFirst(), from, to, step, body, line);
      }
      case COMMA, IN -> {
        List<LuaString> names = new ArrayList<>(List.of(first));
        while (accept(Token.COMMA)) {
          names.add(name());
        }
        expect(Token.IN);
        List<Ast.Expression> values = expressions();
        expect(Token.DO);
        List<Variable> variables = new ArrayList<>();
        names.forEach(name -> variables.add(declare(name)));
        Ast.Block body = loopBody();
        removeFromScope(variables);
        loop = new Ast.GenericFor(variables, values, body, line);
      }
      default -> throw scanner.syntaxError("'=' or 'in' expected");
    }
    function.variables -= 3;
    expectClosing(Token.END, Token.FOR, line);
    return loop;
  }

  private Ast.Statement functionStatement(int line) {
    scanner.advance();
    Ast.Expression target = resolve(name());
    while (scanner.token == Token.DOT) {
      target = field(target);
    }
    boolean method = scanner.token == Token.COLON;
    if (method) {
      target = field(target);
    }
    Ast.Expression value = new Ast.FunctionValue(body(method, line));
    return new Ast.Assignment(List.of(target), List.of(value), line);
  }

  private Ast.Statement localFunction(List<Variable> declared, int line) {
    Variable variable = declare(name());
    declared.add(variable);
    return new Ast.LocalFunction(variable, body(false, line), line);
  }

  private Ast.Statement localStatement(List<Variable> declared, int line) {
    List<LuaString> names = new ArrayList<>();
    do {
      names.add(name());
      if (function.variables + names.size() > MAX_LOCALS) {
        throw tooMany(MAX_LOCALS, "local variables");
      }
    } while (accept(Token.COMMA));
    List<Ast.Expression> values = accept(Token.ASSIGN) ? expressions() : List.of();
    List<Variable> variables = new ArrayList<>();
    names.forEach(name -> variables.add(declare(name)));
    declared.addAll(variables);
    return new Ast.LocalStatement(variables, values, line);
  }

  private Ast.Statement expressionStatement(int line) {
    Ast.Expression first = suffixed();
    if (first instanceof Ast.Call call) {
      return new Ast.CallStatement(call);
    }
    List<Ast.Expression> targets = new ArrayList<>();
    targets.add(assignable(first));
    while (accept(Token.COMMA)) {
      targets.add(assignable(suffixed()));
      if (targets.size() > MAX_ASSIGNMENT_TARGETS) {
        throw tooMany(MAX_ASSIGNMENT_TARGETS, "variables in assignment");
      }
    }
    expect(Token.ASSIGN);
    return new Ast.Assignment(targets, expressions(), line);
  }

  private Ast.Expression assignable(Ast.Expression target) {
    if (target instanceof Ast.Local
        || target instanceof Ast.Global
        || target instanceof Ast.Index) {
      return target;
    }
    throw scanner.syntaxError("syntax error");
  }

  // ---- functions

  private Ast.Function body(boolean method, int line) {
    Ast.Function outer = function;
    int outerLoopDepth = loopDepth;
    loopDepth = 0;
    function = new Ast.Function(outer, line);
    if (method) {
      function.parameters.add(declare(LuaString.constant("self")));
    }
    expect(Token.LEFT_PAREN);
    if (scanner.token != Token.RIGHT_PAREN) {
      do {
        if (accept(Token.ELLIPSIS)) {
          function.isVararg = true;
          function.argTable = declare(LuaString.constant("arg"));
        } else if (scanner.token == Token.NAME) {
          function.parameters.add(declare(name()));
        } else {
          throw scanner.syntaxError("<name> or '...' expected");
        }
      } while (!function.isVararg && accept(Token.COMMA));
    }
    expect(Token.RIGHT_PAREN);
    function.body = block();
    function.lastLine = scanner.line;
    expectClosing(Token.END, Token.FUNCTION, line);
    Ast.Function parsed = function;
    function = outer;
    loopDepth = outerLoopDepth;
    return parsed;
  }

  // ---- expressions

  private List<Ast.Expression> expressions() {
    List<Ast.Expression> all = new ArrayList<>();
    do {
      all.add(expression());
    } while (accept(Token.COMMA));
    return all;
  }

  private Ast.Expression expression() {
    return expression(0);
  }

  /** The left precedence of a binary operator, or 0 for any other token. */
  private static int precedence(Token token) {
    return switch (token) {
      case OR -> 1;
      case AND -> 2;
      case LESS, GREATER, LESS_EQUAL, GREATER_EQUAL, NOT_EQUAL, EQUAL -> 3;
      case CONCAT -> 5;
      case PLUS, MINUS -> 6;
      case TIMES, DIVIDE, MODULO -> 7;
      case POWER -> 10;
      default -> 0;
    };
  }

  /** Parses a subexpression whose operators have a precedence above the limit. */
  private Ast.Expression expression(int limit) {
    enterLevel();
    Ast.Expression left = unary();
    Token operator = scanner.token;
    while (precedence(operator) > limit) {
      scanner.advance();
      boolean rightAssociative = operator == Token.CONCAT || operator == Token.POWER;
      Ast.Expression right = expression(precedence(operator) - (rightAssociative ? 1 : 0));
      left = combine(operator, left, right);
      operator = scanner.token;
    }
    depth--;
    return left;
  }

  private Ast.Expression unary() {
    Token operator = scanner.token;
    if (operator != Token.NOT && operator != Token.MINUS && operator != Token.LENGTH) {
      return simple();
    }
    scanner.advance();
    Ast.Expression operand = expression(UNARY_PRECEDENCE);
    Ast.NumberLiteral number = operator == Token.MINUS ? number(operand) : null;
    return number != null
        ? new Ast.NumberLiteral(-number.value())
        : new Ast.Unary(operator, operand, scanner.previousLine);
  }

  private Ast.Expression combine(Token operator, Ast.Expression left, Ast.Expression right) {
    int line = scanner.previousLine;
    return switch (operator) {
      case AND, OR -> {
        Boolean known = constantTruthValue(left);
        boolean isAnd = operator == Token.AND;
        yield known != null && known == isAnd
            ? new Ast.Parenthesized(right)
            : new Ast.Logical(isAnd, left, right);
      }
      case CONCAT -> new Ast.Concat(left, right, line);
      default -> {
        Ast.Expression folded = fold(operator, number(left), number(right));
        yield folded == null ? new Ast.Binary(operator, left, right, line) : folded;
      }
    };
  }

  /** The truth value of a constant; null if it is known only at run time. */
  private static @Nullable Boolean constantTruthValue(Ast.Expression expression) {
    return switch (expression) {
      case Ast.Nil nil -> false;
      case Ast.BooleanLiteral bool -> bool.value();
      case Ast.NumberLiteral number -> true;
      case Ast.StringLiteral text -> true;
      default -> null;
    };
  }

  private static Ast.@Nullable NumberLiteral number(Ast.Expression expression) {
    Ast.Expression inner = expression;
    while (inner instanceof Ast.Parenthesized parenthesized) {
      inner = parenthesized.inner();
    }
    return inner instanceof Ast.NumberLiteral number ? number : null;
  }

  /** Constant folding; returns null unless the result is a number known at compile time. */
  private static Ast.@Nullable Expression fold(
      Token operator, Ast.@Nullable NumberLiteral left, Ast.@Nullable NumberLiteral right) {
    if (left == null || right == null) {
      return null;
    }
    double x = left.value();
    double y = right.value();
    double result =
        switch (operator) {
          case PLUS -> x + y;
          case MINUS -> x - y;
          case TIMES -> x * y;
          case DIVIDE -> y == 0 ? Double.NaN : x / y;
          case MODULO -> y == 0 ? Double.NaN : Values.modulo(x, y);
          case POWER -> Values.power(x, y);
          default -> Double.NaN;
        };
    return Double.isNaN(result) ? null : new Ast.NumberLiteral(result);
  }

  private Ast.Expression simple() {
    int line = scanner.line;
    Ast.Expression value;
    switch (scanner.token) {
      case NUMBER -> value = new Ast.NumberLiteral(scanner.number);
      case STRING -> value = new Ast.StringLiteral(scanner.content);
      case NIL -> value = new Ast.Nil();
      case TRUE -> value = new Ast.BooleanLiteral(true);
      case FALSE -> value = new Ast.BooleanLiteral(false);
      case ELLIPSIS -> {
        if (!function.isVararg) {
          throw scanner.syntaxError("cannot use '...' outside a vararg function");
        }
        function.usesVararg = true;
        value = new Ast.Vararg();
      }
      case LEFT_BRACE -> {
        return table();
      }
      case FUNCTION -> {
        scanner.advance();
        return new Ast.FunctionValue(body(false, line));
      }
      default -> {
        return suffixed();
      }
    }
    scanner.advance();
    return value;
  }

  private Ast.Expression suffixed() {
    Ast.Expression value;
    int line = scanner.line;
    if (scanner.token == Token.NAME) {
      value = resolve(name());
    } else if (accept(Token.LEFT_PAREN)) {
      value = new Ast.Parenthesized(expression());
      expectClosing(Token.RIGHT_PAREN, Token.LEFT_PAREN, line);
    } else {
      throw scanner.syntaxError("unexpected symbol");
    }
    while (true) {
      switch (scanner.token) {
        case DOT -> value = field(value);
        case LEFT_BRACKET -> {
          scanner.advance();
          Ast.Expression key = expression();
          expect(Token.RIGHT_BRACKET);
          value = new Ast.Index(value, key, scanner.previousLine);
        }
        case COLON -> {
          scanner.advance();
          value = call(value, name());
        }
        case LEFT_PAREN, STRING, LEFT_BRACE -> value = call(value, null);
        default -> {
          return value;
        }
      }
    }
  }

  private Ast.Expression field(Ast.Expression object) {
    scanner.advance();
    LuaString name = name();
    return new Ast.Index(object, new Ast.StringLiteral(name), scanner.previousLine);
  }

  private Ast.Expression call(Ast.Expression callee, @Nullable LuaString method) {
    int line = scanner.line;
    List<Ast.Expression> arguments;
    switch (scanner.token) {
      case STRING -> {
        arguments = List.of(new Ast.StringLiteral(scanner.content));
        scanner.advance();
      }
      case LEFT_BRACE -> arguments = List.of(table());
      case LEFT_PAREN -> {
        if (line != scanner.previousLine) {
          throw scanner.syntaxError("ambiguous syntax (function call x new statement)");
        }
        scanner.advance();
        arguments = scanner.token == Token.RIGHT_PAREN ? List.of() : expressions();
        expectClosing(Token.RIGHT_PAREN, Token.LEFT_PAREN, line);
      }
      default -> throw scanner.syntaxError("function arguments expected");
    }
    return new Ast.Call(callee, method, arguments, line);
  }

  private Ast.Expression table() {
    int line = scanner.line;
    expect(Token.LEFT_BRACE);
    List<Ast.Field> fields = new ArrayList<>();
    while (scanner.token != Token.RIGHT_BRACE) {
      fields.add(tableField());
      if (!accept(Token.COMMA) && !accept(Token.SEMICOLON)) {
        break;
      }
    }
    expectClosing(Token.RIGHT_BRACE, Token.LEFT_BRACE, line);
    return new Ast.Table(fields, line);
  }

  private Ast.Field tableField() {
    Ast.Expression key = null;
    if (scanner.token == Token.NAME && scanner.isBeforeAssignment()) {
      key = new Ast.StringLiteral(name());
      expect(Token.ASSIGN);
    } else if (accept(Token.LEFT_BRACKET)) {
      key = expression();
      expect(Token.RIGHT_BRACKET);
      expect(Token.ASSIGN);
    }
    return new Ast.Field(key, expression());
  }
}
