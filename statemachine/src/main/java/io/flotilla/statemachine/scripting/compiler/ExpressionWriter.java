package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Generates code for expressions.
 *
 * <p><b>An operand</b> is the register that holds a value: a local variable's own register or a
 * temporary. A variable stored in a cell is loaded as late as possible, after the other operands
 * are evaluated, because a call among them may modify it and Redis would see the new value. Until
 * then it is encoded as {@code ~register} of the cell.
 *
 * <p><b>Left-associative chains</b> of any length are compiled iteratively, innermost first ({@link
 * #binary}, {@link #suffixed}, {@link #logic}).
 */
final class ExpressionWriter {
  private static final int FIELDS_PER_FLUSH = 50;

  private final FunctionWriter function;
  private final CodeBuffer code;

  ExpressionWriter(FunctionWriter function) {
    this.function = function;
    code = function.code;
  }

  // ---- operands

  private int operand(Ast.Expression expression) {
    if (expression instanceof Ast.Local local && function.owns(local.variable())) {
      int register = local.variable().register;
      return local.variable().captured ? ~register : register;
    }
    if (expression instanceof Ast.Parenthesized parenthesized
        && parenthesized.inner() instanceof Ast.Local) {
      return operand(parenthesized.inner());
    }
    int register = code.reserve(1);
    toRegister(expression, register);
    return register;
  }

  /** Returns the operand's register, first loading the value if it is in a cell. */
  private int discharge(int operand) {
    if (operand >= 0) {
      return operand;
    }
    int register = code.reserve(1);
    code.emit(Op.GET_CELL, register, ~operand, 0);
    return register;
  }

  /** Records the name of an operand of the next instruction, for error messages. */
  private void name(int operand, Ast.Expression expression) {
    switch (expression) {
      case Ast.Parenthesized parenthesized -> name(operand, parenthesized.inner());
      case Ast.Local local ->
          code.name(
              operand,
              function.owns(local.variable()) ? "local" : "upvalue",
              local.variable().name);
      case Ast.Global global -> code.name(operand, "global", global.name());
      case Ast.Index index -> {
        code.name(
            operand,
            "field",
            index.key() instanceof Ast.StringLiteral text ? text.value() : LuaString.constant("?"));
      }
      default -> {
        // no name
      }
    }
  }

  // ---- values

  /** Evaluates an expression into a register, which may be a variable that the expression uses. */
  void toRegister(Ast.Expression expression, int target) {
    int before = code.firstFree();
    switch (expression) {
      case Ast.Nil nil -> code.emit(Op.LOAD_NIL, target, 0, 0);
      case Ast.BooleanLiteral bool -> code.emit(Op.LOAD_BOOLEAN, target, bool.value() ? 1 : 0, 0);
      case Ast.NumberLiteral number ->
          code.emit(Op.LOAD_NUMBER, target, 0, code.number(number.value()));
      case Ast.StringLiteral text ->
          code.emit(Op.LOAD_STRING, target, 0, code.string(text.value()));
      case Ast.Vararg vararg -> code.emit(Op.VARARG, target, 2, 0);
      case Ast.FunctionValue value ->
          code.emit(Op.CLOSURE, target, 0, function.function(value.function()));
      case Ast.Local local -> local(local.variable(), target);
      case Ast.Global global -> code.emit(Op.GET_GLOBAL, target, 0, code.string(global.name()));
      case Ast.Index index -> suffixed(index, target, 1);
      case Ast.Call call -> {
        if (isTemporary(target) && target == before - 1) {
          code.release(target); // the result then lands in the target without a move
        }
        move(suffixed(call, -1, 1), target);
      }
      case Ast.Binary binary -> binary(binary, target);
      case Ast.Concat concat -> concat(concat, target);
      case Ast.Logical logic -> logic(logic, target);
      case Ast.Unary unary -> {
        int operand = discharge(operand(unary.operand()));
        code.line(unary.line());
        name(0, unary.operand());
        code.emit(
            switch (unary.operator()) {
              case MINUS -> Op.NEGATE;
              case LENGTH -> Op.LENGTH;
              default -> Op.NOT;
            },
            target,
            operand,
            0);
      }
      case Ast.Parenthesized parenthesized -> toRegister(parenthesized.inner(), target);
      case Ast.Table table -> table(table, target);
    }
    code.release(before);
  }

  private void move(int from, int to) {
    if (from != to) {
      code.emit(Op.MOVE, to, from, 0);
    }
  }

  private void local(Variable variable, int target) {
    if (!function.owns(variable)) {
      code.emit(Op.GET_UPVALUE, target, function.upvalueIndex(variable), 0);
    } else if (variable.captured) {
      code.emit(Op.GET_CELL, target, variable.register, 0);
    } else {
      move(variable.register, target);
    }
  }

  /** Whether the register is a temporary, which only this expression uses. */
  private boolean isTemporary(int register) {
    return register >= code.activeLocals();
  }

  // ---- calls and fields

  /**
   * Emits a call with the given number of results (-1 for all) and returns the first result
   * register.
   */
  int call(Ast.Call call, int resultCount) {
    return suffixed(call, -1, resultCount);
  }

  /**
   * Compiles {@code a.b[c]:d(e).f …}.
   *
   * @param target the register for the last field, or -1 for the next free register
   * @param resultCount the number of results of the last call, or -1 for all
   * @return the result register; call results start at the next free register
   */
  private int suffixed(Ast.Expression root, int target, int resultCount) {
    List<Ast.Expression> suffixes = new ArrayList<>();
    Ast.Expression prefix = root;
    while (prefix instanceof Ast.Index || prefix instanceof Ast.Call) {
      suffixes.add(prefix);
      prefix = prefix instanceof Ast.Index index ? index.object() : ((Ast.Call) prefix).function();
    }
    int result = code.firstFree();
    int current = operand(prefix);
    for (int i = suffixes.size() - 1; i >= 0; i--) {
      if (suffixes.get(i) instanceof Ast.Index index) {
        int to = i == 0 && target >= 0 ? target : result;
        field(index, current, to);
        current = to;
      } else {
        invoke((Ast.Call) suffixes.get(i), current, result, i == 0 ? resultCount : 1);
        current = result;
      }
      code.release(result);
      if (current == result && i > 0) {
        code.reserve(1);
      }
    }
    return current;
  }

  private void field(Ast.Index index, int object, int target) {
    LuaString name = constantKey(index.key());
    if (name != null) {
      int from = discharge(object);
      code.line(index.line());
      name(0, index.object());
      code.emit(Op.GET_FIELD, target(target), from, code.string(name));
      return;
    }
    int key = operand(index.key());
    int from = discharge(object);
    int keyRegister = discharge(key);
    code.line(index.line());
    name(0, index.object());
    code.emit(Op.GET_INDEX, target(target), from, keyRegister);
  }

  /**
   * Returns the key if it can be a constant operand. Long strings cannot, because their lookup is
   * charged.
   */
  private static @Nullable LuaString constantKey(Ast.Expression key) {
    return key instanceof Ast.StringLiteral text && text.value().length() < Values.LONG_STRING
        ? text.value()
        : null;
  }

  /** Reserves the register if it is the first free one, so that it exists in the frame. */
  private int target(int register) {
    if (register == code.firstFree()) {
      code.reserve(1);
    }
    return register;
  }

  private void invoke(Ast.Call call, int callee, int slot, int resultCount) {
    LuaString method = call.method();
    if (method == null) {
      int from = discharge(callee);
      code.release(slot);
      code.reserve(1);
      move(from, slot);
    } else {
      int from = discharge(callee);
      code.release(slot);
      code.reserve(2);
      code.line(call.line());
      name(0, call.function());
      code.emit(Op.SELF, slot, from, code.string(method));
    }
    int arguments = arguments(call.arguments());
    int count = arguments < 0 ? 0 : arguments + (method == null ? 1 : 2);
    code.line(call.line());
    if (method == null) {
      name(0, call.function());
    } else {
      code.name(0, "method", method);
    }
    code.emit(Op.CALL, slot, count, resultCount);
  }

  /**
   * Evaluates values into consecutive registers. Returns their count, or -1 if it is known only at
   * run time.
   */
  private int arguments(List<Ast.Expression> values) {
    for (int i = 0; i < values.size(); i++) {
      if (i == values.size() - 1 && isMultiValued(values.get(i))) {
        expand(values.get(i), -1);
        return -1;
      }
      toRegister(values.get(i), code.reserve(1));
    }
    return values.size();
  }

  private static boolean isMultiValued(Ast.Expression expression) {
    return expression instanceof Ast.Call || expression instanceof Ast.Vararg;
  }

  /**
   * Expands a call or {@code ...} into the next registers: the given number of values, or all (-1).
   */
  private void expand(Ast.Expression expression, int resultCount) {
    if (expression instanceof Ast.Call call) {
      suffixed(call, -1, resultCount);
    } else {
      code.emit(Op.VARARG, target(code.firstFree()), resultCount + 1, 0);
      code.release(code.firstFree() - 1);
    }
  }

  /**
   * Evaluates an expression list into new registers, adjusted to the given length and padded with
   * nil.
   */
  int list(List<Ast.Expression> values, int resultCount) {
    int first = code.firstFree();
    for (int i = 0; i < values.size(); i++) {
      if (i == values.size() - 1 && isMultiValued(values.get(i))) {
        int missing = Math.max(0, resultCount - i);
        expand(values.get(i), missing);
        code.release(first + Math.min(i, resultCount));
        code.reserve(missing);
        return first;
      }
      toRegister(values.get(i), code.reserve(1));
      if (i >= resultCount) {
        code.release(first + resultCount);
      }
    }
    int missing = resultCount - values.size();
    if (missing > 0) {
      code.emit(Op.LOAD_NIL, code.reserve(missing), missing - 1, 0);
    }
    return first;
  }

  void returnStatement(List<Ast.Expression> values) {
    if (values.size() == 1 && values.getFirst() instanceof Ast.Call call) {
      int slot = suffixed(call, -1, -1);
      code.makeTailCall();
      code.emit(Op.RETURN, slot, 0, 0);
    } else if (values.size() == 1 && !isMultiValued(values.getFirst())) {
      code.emit(Op.RETURN, discharge(operand(values.getFirst())), 2, 0);
    } else {
      int first = code.firstFree();
      int count = arguments(values);
      code.emit(Op.RETURN, first, count + 1, 0);
    }
  }

  // ---- operators

  private void binary(Ast.Binary root, int target) {
    List<Ast.Binary> chain = new ArrayList<>();
    Ast.Expression inner = root;
    while (inner instanceof Ast.Binary binary) {
      chain.add(binary);
      inner = binary.left();
    }
    int scratch = code.firstFree();
    int left = operand(inner);
    for (int i = chain.size() - 1; i >= 0; i--) {
      Ast.Binary binary = chain.get(i);
      int to = i == 0 ? target : scratch;
      if (isComparison(binary.operator())) {
        int jump = compare(binary, left, true);
        code.release(scratch);
        target(to);
        code.emit(Op.LOAD_BOOLEAN, to, 0, 0);
        int skip = code.jump();
        code.patchToHere(jump);
        code.emit(Op.LOAD_BOOLEAN, to, 1, 0);
        code.patchToHere(skip);
      } else {
        arithmetic(binary, left, scratch, to);
      }
      code.release(scratch);
      if (i > 0) {
        code.reserve(1);
      }
      left = to;
    }
  }

  private void arithmetic(Ast.Binary binary, int left, int scratch, int target) {
    int opcode =
        switch (binary.operator()) {
          case PLUS -> Op.ADD;
          case MINUS -> Op.SUB;
          case TIMES -> Op.MUL;
          case DIVIDE -> Op.DIV;
          case MODULO -> Op.MOD;
          default -> Op.POW;
        };
    int x;
    int y;
    if (binary.right() instanceof Ast.NumberLiteral number) {
      x = discharge(left);
      y = code.number(number.value());
      opcode += Op.ADD_NUMBER - Op.ADD;
    } else {
      int right = operand(binary.right());
      x = discharge(left);
      y = discharge(right);
    }
    code.release(scratch);
    target(target);
    code.line(binary.line());
    name(0, binary.left());
    name(1, binary.right());
    code.emit(opcode, target, x, y);
  }

  private static boolean isComparison(Token operator) {
    return switch (operator) {
      case EQUAL, NOT_EQUAL, LESS, GREATER, LESS_EQUAL, GREATER_EQUAL -> true;
      default -> false;
    };
  }

  /** Emits a jump that is taken if the comparison has the given outcome. */
  private int compare(Ast.Binary binary, int left, boolean when) {
    Token operator = binary.operator();
    if (operator == Token.EQUAL || operator == Token.NOT_EQUAL) {
      return equality(binary.right(), left, when == (operator == Token.EQUAL), binary.line());
    }
    if (binary.right() instanceof Ast.NumberLiteral number) {
      int constant = code.number(number.value());
      if (constant <= CodeBuffer.MAX_B) {
        int x = discharge(left);
        code.line(binary.line());
        return code.conditionalJump(
            switch (operator) {
              case LESS -> Op.LESS_NUMBER;
              case LESS_EQUAL -> Op.LESS_EQUAL_NUMBER;
              case GREATER -> Op.GREATER_NUMBER;
              default -> Op.GREATER_EQUAL_NUMBER;
            },
            x,
            constant,
            when);
      }
    }
    int right = operand(binary.right());
    int x = discharge(left);
    int y = discharge(right);
    code.line(binary.line());
    return switch (operator) {
      case LESS -> code.conditionalJump(Op.LESS, x, y, when);
      case LESS_EQUAL -> code.conditionalJump(Op.LESS_EQUAL, x, y, when);
      case GREATER -> code.conditionalJump(Op.LESS, y, x, when);
      default -> code.conditionalJump(Op.LESS_EQUAL, y, x, when);
    };
  }

  private int equality(Ast.Expression right, int left, boolean when, int line) {
    if (right instanceof Ast.Nil) {
      return code.conditionalJump(Op.IS_NIL, discharge(left), 0, when);
    }
    if (right instanceof Ast.NumberLiteral number) {
      int constant = code.number(number.value());
      if (constant <= CodeBuffer.MAX_B) {
        return code.conditionalJump(Op.EQUAL_NUMBER, discharge(left), constant, when);
      }
    }
    if (right instanceof Ast.StringLiteral text) {
      int constant = code.string(text.value());
      if (constant <= CodeBuffer.MAX_B) {
        return code.conditionalJump(Op.EQUAL_STRING, discharge(left), constant, when);
      }
    }
    int other = operand(right);
    int x = discharge(left);
    int y = discharge(other);
    code.line(line);
    return code.conditionalJump(Op.EQUAL, x, y, when);
  }

  private void concat(Ast.Concat root, int target) {
    int first = code.firstFree();
    List<Ast.Expression> parts = new ArrayList<>();
    Ast.Expression rest = root;
    while (rest instanceof Ast.Concat concat) {
      parts.add(concat.left());
      rest = concat.right();
    }
    parts.add(rest);
    parts.forEach(part -> toRegister(part, code.reserve(1)));
    code.line(root.line());
    for (int i = 0; i < parts.size(); i++) {
      name(i, parts.get(i));
    }
    code.emit(Op.CONCAT, target, first, parts.size());
  }

  /** Compiles {@code and} or {@code or} as a value, with short-circuit evaluation. */
  private void logic(Ast.Logical root, int target) {
    int result = isTemporary(target) ? target : code.reserve(1);
    List<Ast.Expression> operands = operands(root);
    List<Integer> exitJumps = new ArrayList<>();
    for (int i = 0; i < operands.size(); i++) {
      toRegister(operands.get(i), result);
      if (i < operands.size() - 1) {
        exitJumps.add(code.conditionalJump(Op.TEST, result, 0, !root.isAnd()));
      }
    }
    code.patchToHere(exitJumps);
    move(result, target);
  }

  /** Flattens a chain of {@code and}, or of {@code or}, into its operands in source order. */
  private static List<Ast.Expression> operands(Ast.Logical root) {
    List<Ast.Expression> operands = new ArrayList<>();
    Ast.Expression left = root;
    while (left instanceof Ast.Logical logic && logic.isAnd() == root.isAnd()) {
      operands.add(logic.right());
      left = logic.left();
    }
    operands.add(left);
    return operands.reversed();
  }

  /** Emits jumps that are taken if the expression has the given truth value. */
  void branch(Ast.Expression expression, boolean when, List<Integer> jumps) {
    int before = code.firstFree();
    switch (expression) {
      case Ast.Parenthesized parenthesized -> branch(parenthesized.inner(), when, jumps);
      case Ast.Unary unary when unary.operator() == Token.NOT ->
          branch(unary.operand(), !when, jumps);
      case Ast.BooleanLiteral bool when bool.value() != when -> {
        // never taken
      }
      case Ast.Nil nil when when -> {
        // never taken
      }
      case Ast.NumberLiteral number when !when -> {
        // never taken
      }
      case Ast.StringLiteral text when !when -> {
        // never taken
      }
      case Ast.BooleanLiteral bool -> jumps.add(code.jump());
      case Ast.Nil nil -> jumps.add(code.jump());
      case Ast.NumberLiteral number -> jumps.add(code.jump());
      case Ast.StringLiteral text -> jumps.add(code.jump());
      case Ast.Binary binary when isComparison(binary.operator()) ->
          jumps.add(compare(binary, operand(binary.left()), when));
      case Ast.Logical logic -> {
        List<Ast.Expression> operands = operands(logic);
        boolean shortCircuitValue = !logic.isAnd();
        List<Integer> exitJumps = when == shortCircuitValue ? jumps : new ArrayList<>();
        for (int i = 0; i < operands.size() - 1; i++) {
          branch(operands.get(i), shortCircuitValue, exitJumps);
        }
        branch(operands.getLast(), when, jumps);
        if (when != shortCircuitValue) {
          code.patchToHere(exitJumps);
        }
      }
      default -> jumps.add(code.conditionalJump(Op.TEST, discharge(operand(expression)), 0, when));
    }
    code.release(before);
  }

  // ---- tables

  private void table(Ast.Table table, int target) {
    boolean isOnTop = isTemporary(target) && target == code.firstFree() - 1;
    int tableRegister = isOnTop ? target : code.reserve(1);
    int arrayCount = 0;
    for (Ast.Field item : table.fields()) {
      arrayCount += item.key() == null ? 1 : 0;
    }
    int hashCount = table.fields().size() - arrayCount;
    if (arrayCount > 0
        && table.fields().getLast().key() == null
        && isMultiValued(table.fields().getLast().value())) {
      arrayCount--;
    }
    code.line(table.line());
    code.emit(
        Op.NEW_TABLE,
        tableRegister,
        Math.min(roundSizeHint(hashCount), CodeBuffer.MAX_B),
        roundSizeHint(arrayCount));
    int flushed = 0;
    int pending = 0;
    for (int i = 0; i < table.fields().size(); i++) {
      Ast.Field item = table.fields().get(i);
      if (item.key() != null) {
        int before = code.firstFree();
        LuaString name = constantKey(item.key());
        int key = name == null ? operand(item.key()) : 0;
        int value = discharge(operand(item.value()));
        set(tableRegister, discharge(key), name, value);
        code.release(before);
        continue;
      }
      if (i == table.fields().size() - 1 && isMultiValued(item.value())) {
        expand(item.value(), -1);
        code.emit(Op.SET_LIST, tableRegister, 0, flushed);
        pending = 0;
        break;
      }
      toRegister(item.value(), code.reserve(1));
      pending++;
      if (pending == FIELDS_PER_FLUSH) {
        code.emit(Op.SET_LIST, tableRegister, pending + 1, flushed);
        code.release(tableRegister + 1);
        flushed += pending;
        pending = 0;
      }
    }
    if (pending > 0) {
      code.emit(Op.SET_LIST, tableRegister, pending + 1, flushed);
    }
    code.release(tableRegister + 1);
    move(tableRegister, target);
  }

  /** Rounds a size of 16 or more up to four significant bits, as Redis does. */
  static int roundSizeHint(int size) {
    int unit = (1 << Math.max(0, 28 - Integer.numberOfLeadingZeros(size))) - 1;
    return (size + unit) & ~unit;
  }

  // ---- assignments

  /**
   * An assignment target. The parts of {@code object[key]} are evaluated before the value.
   *
   * @param name the key, if it is a constant operand
   */
  private record Target(Ast.Expression tree, int object, int key, @Nullable LuaString name) {}

  void assign(List<Ast.Expression> targets, List<Ast.Expression> values) {
    if (targets.size() == 1 && values.size() == 1) {
      assignOne(targets.getFirst(), values.getFirst());
      return;
    }
    List<Target> evaluated = new ArrayList<>();
    boolean needsCopy = assignsVariables(targets);
    for (Ast.Expression tree : targets) {
      evaluated.add(target(tree, needsCopy));
    }
    int first = list(values, targets.size());
    for (int i = targets.size() - 1; i >= 0; i--) {
      assign(evaluated.get(i), first + i);
    }
  }

  private void assignOne(Ast.Expression tree, Ast.Expression value) {
    if (tree instanceof Ast.Local local
        && function.owns(local.variable())
        && !local.variable().captured) {
      toRegister(value, local.variable().register);
      return;
    }
    Target target = target(tree, false);
    assign(target, operand(value));
  }

  private static boolean assignsVariables(List<Ast.Expression> targets) {
    return targets.stream().anyMatch(Ast.Local.class::isInstance);
  }

  /**
   * Evaluates the object and key of a target.
   *
   * @param needsCopy whether the statement may modify variables that they use
   */
  private Target target(Ast.Expression tree, boolean needsCopy) {
    if (!(tree instanceof Ast.Index index)) {
      return new Target(tree, 0, 0, null);
    }
    int object = needsCopy ? toTemporary(index.object()) : operand(index.object());
    LuaString name = constantKey(index.key());
    int key = name != null ? 0 : needsCopy ? toTemporary(index.key()) : operand(index.key());
    return new Target(tree, object, key, name);
  }

  private int toTemporary(Ast.Expression expression) {
    int register = code.reserve(1);
    toRegister(expression, register);
    return register;
  }

  private void assign(Target target, int value) {
    switch (target.tree()) {
      case Ast.Local local when !function.owns(local.variable()) ->
          code.emit(Op.SET_UPVALUE, discharge(value), function.upvalueIndex(local.variable()), 0);
      case Ast.Local local when local.variable().captured ->
          code.emit(Op.SET_CELL, local.variable().register, discharge(value), 0);
      case Ast.Local local -> move(discharge(value), local.variable().register);
      case Ast.Global global ->
          code.emit(Op.SET_GLOBAL, discharge(value), 0, code.string(global.name()));
      case Ast.Index index -> {
        int from = discharge(value);
        int object = discharge(target.object());
        int key = discharge(target.key());
        code.line(index.line());
        name(0, index.object());
        set(object, key, target.name(), from);
      }
      default -> throw new IllegalStateException("invalid assignment target");
    }
  }

  private void set(int object, int key, @Nullable LuaString name, int value) {
    if (name == null) {
      code.emit(Op.SET_INDEX, object, key, value);
    } else {
      code.emit(Op.SET_FIELD, object, value, code.string(name));
    }
  }
}
