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
  private Tree.Function function;
  private int depth;
  private int loopDepth;

  private Parser(Scanner scanner) {
    this.scanner = scanner;
    function = new Tree.Function(null, 0);
  }

  /** Parses a chunk into a syntax tree. */
  static Tree.Function parse(Scanner scanner) {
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

  private Tree.Expression resolve(LuaString name) {
    for (Tree.Function current = function; current != null; current = current.enclosing) {
      Variable variable = current.scope.get(name);
      if (variable != null) {
        variable.captured |= current != function;
        return new Tree.Local(variable);
      }
    }
    return new Tree.Global(name);
  }

  // ---- statements

  private Tree.Block block() {
    List<Variable> declared = new ArrayList<>();
    Tree.Block block = openBlock(declared);
    removeFromScope(declared);
    return block;
  }

  /** Parses a block whose variables stay in scope until the caller removes them. */
  private Tree.Block openBlock(List<Variable> declared) {
    enterLevel();
    List<Tree.Statement> statements = new ArrayList<>();
    boolean last = false;
    while (!last && !endsBlock()) {
      last = scanner.token == Token.RETURN || scanner.token == Token.BREAK;
      statements.add(statement(declared));
      accept(Token.SEMICOLON);
    }
    depth--;
    return new Tree.Block(statements);
  }

  private boolean endsBlock() {
    return switch (scanner.token) {
      case ELSE, ELSEIF, END, UNTIL, EOF -> true;
      default -> false;
    };
  }

  private Tree.Statement statement(List<Variable> declared) {
    int line = scanner.line;
    return switch (scanner.token) {
      case IF -> ifStatement(line);
      case WHILE -> {
        scanner.advance();
        Tree.Expression condition = expression();
        expect(Token.DO);
        Tree.Block body = loopBody();
        expectClosing(Token.END, Token.WHILE, line);
        yield new Tree.While(condition, body, line);
      }
      case DO -> {
        scanner.advance();
        Tree.Block body = block();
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
        yield new Tree.Return(none ? List.of() : expressions(), line);
      }
      case BREAK -> {
        scanner.advance();
        if (loopDepth == 0) {
          throw scanner.syntaxError("no loop to break");
        }
        yield new Tree.Break(line);
      }
      default -> expressionStatement(line);
    };
  }

  private Tree.Block loopBody() {
    loopDepth++;
    Tree.Block body = block();
    loopDepth--;
    return body;
  }

  private Tree.Statement ifStatement(int line) {
    List<Tree.Expression> conditions = new ArrayList<>();
    List<Tree.Block> blocks = new ArrayList<>();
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
    return new Tree.If(conditions, blocks, line);
  }

  private Tree.Statement repeatStatement(int line) {
    scanner.advance();
    List<Variable> declared = new ArrayList<>();
    loopDepth++;
    Tree.Block body = openBlock(declared);
    loopDepth--;
    expectClosing(Token.UNTIL, Token.REPEAT, line);
    Tree.Expression condition = expression();
    removeFromScope(declared);
    return new Tree.Repeat(body, condition, line);
  }

  private Tree.Statement forStatement(int line) {
    scanner.advance();
    LuaString first = name();
    // a for loop has three hidden control variables
    function.variables += 3;
    Tree.Statement loop;
    switch (scanner.token) {
      case ASSIGN -> {
        scanner.advance();
        Tree.Expression from = expression();
        expect(Token.COMMA);
        Tree.Expression to = expression();
        Tree.Expression step = accept(Token.COMMA) ? expression() : null;
        expect(Token.DO);
        List<Variable> variables = List.of(declare(first));
        Tree.Block body = loopBody();
        removeFromScope(variables);
        loop = new Tree.NumericFor(variables.getFirst(), from, to, step, body, line);
      }
      case COMMA, IN -> {
        List<LuaString> names = new ArrayList<>(List.of(first));
        while (accept(Token.COMMA)) {
          names.add(name());
        }
        expect(Token.IN);
        List<Tree.Expression> values = expressions();
        expect(Token.DO);
        List<Variable> variables = new ArrayList<>();
        names.forEach(name -> variables.add(declare(name)));
        Tree.Block body = loopBody();
        removeFromScope(variables);
        loop = new Tree.GenericFor(variables, values, body, line);
      }
      default -> throw scanner.syntaxError("'=' or 'in' expected");
    }
    function.variables -= 3;
    expectClosing(Token.END, Token.FOR, line);
    return loop;
  }

  private Tree.Statement functionStatement(int line) {
    scanner.advance();
    Tree.Expression target = resolve(name());
    while (scanner.token == Token.DOT) {
      target = field(target);
    }
    boolean method = scanner.token == Token.COLON;
    if (method) {
      target = field(target);
    }
    Tree.Expression value = new Tree.FunctionValue(body(method, line));
    return new Tree.Assignment(List.of(target), List.of(value), line);
  }

  private Tree.Statement localFunction(List<Variable> declared, int line) {
    Variable variable = declare(name());
    declared.add(variable);
    return new Tree.LocalFunction(variable, body(false, line), line);
  }

  private Tree.Statement localStatement(List<Variable> declared, int line) {
    List<LuaString> names = new ArrayList<>();
    do {
      names.add(name());
      if (function.variables + names.size() > MAX_LOCALS) {
        throw tooMany(MAX_LOCALS, "local variables");
      }
    } while (accept(Token.COMMA));
    List<Tree.Expression> values = accept(Token.ASSIGN) ? expressions() : List.of();
    List<Variable> variables = new ArrayList<>();
    names.forEach(name -> variables.add(declare(name)));
    declared.addAll(variables);
    return new Tree.LocalStatement(variables, values, line);
  }

  private Tree.Statement expressionStatement(int line) {
    Tree.Expression first = suffixed();
    if (first instanceof Tree.Call call) {
      return new Tree.CallStatement(call);
    }
    List<Tree.Expression> targets = new ArrayList<>();
    targets.add(assignable(first));
    while (accept(Token.COMMA)) {
      targets.add(assignable(suffixed()));
      if (targets.size() > MAX_ASSIGNMENT_TARGETS) {
        throw tooMany(MAX_ASSIGNMENT_TARGETS, "variables in assignment");
      }
    }
    expect(Token.ASSIGN);
    return new Tree.Assignment(targets, expressions(), line);
  }

  private Tree.Expression assignable(Tree.Expression target) {
    if (target instanceof Tree.Local
        || target instanceof Tree.Global
        || target instanceof Tree.Index) {
      return target;
    }
    throw scanner.syntaxError("syntax error");
  }

  // ---- functions

  private Tree.Function body(boolean method, int line) {
    Tree.Function outer = function;
    int outerLoopDepth = loopDepth;
    loopDepth = 0;
    function = new Tree.Function(outer, line);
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
    Tree.Function parsed = function;
    function = outer;
    loopDepth = outerLoopDepth;
    return parsed;
  }

  // ---- expressions

  private List<Tree.Expression> expressions() {
    List<Tree.Expression> all = new ArrayList<>();
    do {
      all.add(expression());
    } while (accept(Token.COMMA));
    return all;
  }

  private Tree.Expression expression() {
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
  private Tree.Expression expression(int limit) {
    enterLevel();
    Tree.Expression left = unary();
    Token operator = scanner.token;
    while (precedence(operator) > limit) {
      scanner.advance();
      boolean rightAssociative = operator == Token.CONCAT || operator == Token.POWER;
      Tree.Expression right = expression(precedence(operator) - (rightAssociative ? 1 : 0));
      left = combine(operator, left, right);
      operator = scanner.token;
    }
    depth--;
    return left;
  }

  private Tree.Expression unary() {
    Token operator = scanner.token;
    if (operator != Token.NOT && operator != Token.MINUS && operator != Token.LENGTH) {
      return simple();
    }
    scanner.advance();
    Tree.Expression operand = expression(UNARY_PRECEDENCE);
    Tree.NumberLiteral number = operator == Token.MINUS ? number(operand) : null;
    return number != null
        ? new Tree.NumberLiteral(-number.value())
        : new Tree.Unary(operator, operand, scanner.previousLine);
  }

  private Tree.Expression combine(Token operator, Tree.Expression left, Tree.Expression right) {
    int line = scanner.previousLine;
    return switch (operator) {
      case AND, OR -> {
        Boolean known = constantTruthValue(left);
        boolean isAnd = operator == Token.AND;
        yield known != null && known == isAnd
            ? new Tree.Parenthesized(right)
            : new Tree.Logical(isAnd, left, right);
      }
      case CONCAT -> new Tree.Concat(left, right, line);
      default -> {
        Tree.Expression folded = fold(operator, number(left), number(right));
        yield folded == null ? new Tree.Binary(operator, left, right, line) : folded;
      }
    };
  }

  /** The truth value of a constant; null if it is known only at run time. */
  private static @Nullable Boolean constantTruthValue(Tree.Expression expression) {
    return switch (expression) {
      case Tree.Nil nil -> false;
      case Tree.BooleanLiteral bool -> bool.value();
      case Tree.NumberLiteral number -> true;
      case Tree.StringLiteral text -> true;
      default -> null;
    };
  }

  private static Tree.@Nullable NumberLiteral number(Tree.Expression expression) {
    Tree.Expression inner = expression;
    while (inner instanceof Tree.Parenthesized parenthesized) {
      inner = parenthesized.inner();
    }
    return inner instanceof Tree.NumberLiteral number ? number : null;
  }

  /** Constant folding; returns null unless the result is a number known at compile time. */
  private static Tree.@Nullable Expression fold(
      Token operator, Tree.@Nullable NumberLiteral left, Tree.@Nullable NumberLiteral right) {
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
    return Double.isNaN(result) ? null : new Tree.NumberLiteral(result);
  }

  private Tree.Expression simple() {
    int line = scanner.line;
    Tree.Expression value;
    switch (scanner.token) {
      case NUMBER -> value = new Tree.NumberLiteral(scanner.number);
      case STRING -> value = new Tree.StringLiteral(scanner.content);
      case NIL -> value = new Tree.Nil();
      case TRUE -> value = new Tree.BooleanLiteral(true);
      case FALSE -> value = new Tree.BooleanLiteral(false);
      case ELLIPSIS -> {
        if (!function.isVararg) {
          throw scanner.syntaxError("cannot use '...' outside a vararg function");
        }
        function.usesVararg = true;
        value = new Tree.Vararg();
      }
      case LEFT_BRACE -> {
        return table();
      }
      case FUNCTION -> {
        scanner.advance();
        return new Tree.FunctionValue(body(false, line));
      }
      default -> {
        return suffixed();
      }
    }
    scanner.advance();
    return value;
  }

  private Tree.Expression suffixed() {
    Tree.Expression value;
    int line = scanner.line;
    if (scanner.token == Token.NAME) {
      value = resolve(name());
    } else if (accept(Token.LEFT_PAREN)) {
      value = new Tree.Parenthesized(expression());
      expectClosing(Token.RIGHT_PAREN, Token.LEFT_PAREN, line);
    } else {
      throw scanner.syntaxError("unexpected symbol");
    }
    while (true) {
      switch (scanner.token) {
        case DOT -> value = field(value);
        case LEFT_BRACKET -> {
          scanner.advance();
          Tree.Expression key = expression();
          expect(Token.RIGHT_BRACKET);
          value = new Tree.Index(value, key, scanner.previousLine);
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

  private Tree.Expression field(Tree.Expression object) {
    scanner.advance();
    LuaString name = name();
    return new Tree.Index(object, new Tree.StringLiteral(name), scanner.previousLine);
  }

  private Tree.Expression call(Tree.Expression callee, @Nullable LuaString method) {
    int line = scanner.line;
    List<Tree.Expression> arguments;
    switch (scanner.token) {
      case STRING -> {
        arguments = List.of(new Tree.StringLiteral(scanner.content));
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
    return new Tree.Call(callee, method, arguments, line);
  }

  private Tree.Expression table() {
    int line = scanner.line;
    expect(Token.LEFT_BRACE);
    List<Tree.Field> fields = new ArrayList<>();
    while (scanner.token != Token.RIGHT_BRACE) {
      fields.add(tableField());
      if (!accept(Token.COMMA) && !accept(Token.SEMICOLON)) {
        break;
      }
    }
    expectClosing(Token.RIGHT_BRACE, Token.LEFT_BRACE, line);
    return new Tree.Table(fields, line);
  }

  private Tree.Field tableField() {
    Tree.Expression key = null;
    if (scanner.token == Token.NAME && scanner.isBeforeAssignment()) {
      key = new Tree.StringLiteral(name());
      expect(Token.ASSIGN);
    } else if (accept(Token.LEFT_BRACKET)) {
      key = expression();
      expect(Token.RIGHT_BRACKET);
      expect(Token.ASSIGN);
    }
    return new Tree.Field(key, expression());
  }
}
