package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes expressions.
 *
 * <p><b>An operand</b> is where a value can be read: the register of a local variable as it is, or
 * a free register that it was put into. A variable that lives in a cell is read as late as can be,
 * behind the evaluation of the other operands, since a call among these may change it, and Redis
 * would see that. Until then it is told as {@code ~register} of the cell.
 *
 * <p><b>What grows to the left</b> is written from the inside outwards in a loop ({@link #binary},
 * {@link #suffixed}, {@link #logic}), however long it is.
 */
final class ExpressionWriter {
  private static final int ITEMS_AT_ONCE = 50;

  private final FunctionWriter function;
  private final CodeBuffer code;

  ExpressionWriter(FunctionWriter function) {
    this.function = function;
    code = function.code;
  }

  // ---- operands

  private int operand(Tree.Expression expression) {
    if (expression instanceof Tree.Local local && function.owns(local.variable())) {
      int register = local.variable().register;
      return local.variable().captured ? ~register : register;
    }
    if (expression instanceof Tree.Enclosed enclosed && enclosed.inner() instanceof Tree.Local) {
      return operand(enclosed.inner());
    }
    int register = code.reserve(1);
    into(expression, register);
    return register;
  }

  /** The register of an operand, which is read now if it lives in a cell. */
  private int ready(int operand) {
    if (operand >= 0) {
      return operand;
    }
    int register = code.reserve(1);
    code.add(Op.FROM_CELL, register, ~operand, 0);
    return register;
  }

  /** Tells errors what an operand of the next instruction is called. */
  private void name(int operand, Tree.Expression expression) {
    switch (expression) {
      case Tree.Enclosed enclosed -> name(operand, enclosed.inner());
      case Tree.Local local ->
          code.name(
              operand,
              function.owns(local.variable()) ? "local" : "upvalue",
              local.variable().name);
      case Tree.Global global -> code.name(operand, "global", global.name());
      case Tree.Index index -> {
        code.name(
            operand,
            "field",
            index.key() instanceof Tree.Text text ? text.value() : LuaString.constant("?"));
      }
      default -> {
        // it has no name
      }
    }
  }

  // ---- values

  /** Evaluates an expression into a register, which may be a variable that occurs in it. */
  void into(Tree.Expression expression, int target) {
    int before = code.free();
    switch (expression) {
      case Tree.Nil nil -> code.add(Op.NIL, target, 0, 0);
      case Tree.Truth truth -> code.add(Op.TRUTH, target, truth.value() ? 1 : 0, 0);
      case Tree.Number number -> code.add(Op.NUMBER, target, 0, code.number(number.value()));
      case Tree.Text text -> code.add(Op.STRING, target, 0, code.string(text.value()));
      case Tree.More more -> code.add(Op.MORE, target, 2, 0);
      case Tree.FunctionValue value ->
          code.add(Op.CLOSURE, target, 0, function.function(value.function()));
      case Tree.Local local -> local(local.variable(), target);
      case Tree.Global global -> code.add(Op.GLOBAL, target, 0, code.string(global.name()));
      case Tree.Index index -> suffixed(index, target, 1);
      case Tree.Call call -> {
        if (isOurs(target) && target == before - 1) {
          code.release(target); // the results come to lie there by themselves
        }
        move(suffixed(call, -1, 1), target);
      }
      case Tree.Binary binary -> binary(binary, target);
      case Tree.Concat concat -> concat(concat, target);
      case Tree.Logic logic -> logic(logic, target);
      case Tree.Unary unary -> {
        int operand = ready(operand(unary.operand()));
        code.line(unary.line());
        name(0, unary.operand());
        code.add(
            switch (unary.operator()) {
              case MINUS -> Op.NEGATE;
              case LENGTH -> Op.LENGTH;
              default -> Op.NOT;
            },
            target,
            operand,
            0);
      }
      case Tree.Enclosed enclosed -> into(enclosed.inner(), target);
      case Tree.Table table -> table(table, target);
    }
    code.release(before);
  }

  private void move(int from, int to) {
    if (from != to) {
      code.add(Op.MOVE, to, from, 0);
    }
  }

  private void local(Variable variable, int target) {
    if (!function.owns(variable)) {
      code.add(Op.FROM_CAPTURE, target, function.capture(variable), 0);
    } else if (variable.captured) {
      code.add(Op.FROM_CELL, target, variable.register, 0);
    } else {
      move(variable.register, target);
    }
  }

  /** Whether nothing but this expression looks at a register. */
  private boolean isOurs(int register) {
    return register >= code.kept();
  }

  // ---- calls and fields

  /** Calls a function for so many results, or all (-1); answers where they lie. */
  int call(Tree.Call call, int wanted) {
    return suffixed(call, -1, wanted);
  }

  /**
   * Writes {@code a.b[c]:d(e).f …}.
   *
   * @param target where the last field goes, or -1 for the next free register
   * @param wanted how many results the last call gives, or -1 for all
   * @return where it went; results of a call lie in the next free register
   */
  private int suffixed(Tree.Expression whole, int target, int wanted) {
    List<Tree.Expression> suffixes = new ArrayList<>();
    Tree.Expression inner = whole;
    while (inner instanceof Tree.Index || inner instanceof Tree.Call) {
      suffixes.add(inner);
      inner = inner instanceof Tree.Index index ? index.object() : ((Tree.Call) inner).function();
    }
    int result = code.free();
    int at = operand(inner);
    for (int i = suffixes.size() - 1; i >= 0; i--) {
      if (suffixes.get(i) instanceof Tree.Index index) {
        int to = i == 0 && target >= 0 ? target : result;
        field(index, at, to);
        at = to;
      } else {
        invoke((Tree.Call) suffixes.get(i), at, result, i == 0 ? wanted : 1);
        at = result;
      }
      code.release(result);
      if (at == result && i > 0) {
        code.reserve(1);
      }
    }
    return at;
  }

  private void field(Tree.Index index, int object, int target) {
    LuaString name = shortName(index.key());
    if (name != null) {
      int from = ready(object);
      code.line(index.line());
      name(0, index.object());
      code.add(Op.FIELD, target(target), from, code.string(name));
      return;
    }
    int key = operand(index.key());
    int from = ready(object);
    int ready = ready(key);
    code.line(index.line());
    name(0, index.object());
    code.add(Op.INDEX, target(target), from, ready);
  }

  /** A constant key that stands in the instruction; long ones do not, for they are paid for. */
  private static @Nullable LuaString shortName(Tree.Expression key) {
    return key instanceof Tree.Text text && text.value().length() < Values.LONG_STRING
        ? text.value()
        : null;
  }

  /** A free register may be written to without being reserved, as long as it exists. */
  private int target(int register) {
    if (register == code.free()) {
      code.reserve(1);
    }
    return register;
  }

  private void invoke(Tree.Call call, int called, int slot, int wanted) {
    LuaString method = call.method();
    if (method == null) {
      int from = ready(called);
      code.release(slot);
      code.reserve(1);
      move(from, slot);
    } else {
      int from = ready(called);
      code.release(slot);
      code.reserve(2);
      code.line(call.line());
      name(0, call.function());
      code.add(Op.METHOD, slot, from, code.string(method));
    }
    int arguments = arguments(call.arguments());
    int count = arguments < 0 ? 0 : arguments + (method == null ? 1 : 2);
    code.line(call.line());
    if (method == null) {
      name(0, call.function());
    } else {
      code.name(0, "method", method);
    }
    code.add(Op.CALL, slot, count, wanted);
  }

  /** Puts values into the next registers; -1 if their number is known at run time only. */
  private int arguments(List<Tree.Expression> values) {
    for (int i = 0; i < values.size(); i++) {
      if (i == values.size() - 1 && isMany(values.get(i))) {
        spread(values.get(i), -1);
        return -1;
      }
      into(values.get(i), code.reserve(1));
    }
    return values.size();
  }

  private static boolean isMany(Tree.Expression expression) {
    return expression instanceof Tree.Call || expression instanceof Tree.More;
  }

  /** Puts so many values of a call or of {@code ...}, or all, into the next registers. */
  private void spread(Tree.Expression expression, int wanted) {
    if (expression instanceof Tree.Call call) {
      suffixed(call, -1, wanted);
    } else {
      code.add(Op.MORE, target(code.free()), wanted + 1, 0);
      code.release(code.free() - 1);
    }
  }

  /** Evaluates a list into so many new registers, with nil for what is missing. */
  int list(List<Tree.Expression> values, int wanted) {
    int first = code.free();
    for (int i = 0; i < values.size(); i++) {
      if (i == values.size() - 1 && isMany(values.get(i))) {
        int missing = Math.max(0, wanted - i);
        spread(values.get(i), missing);
        code.release(first + Math.min(i, wanted));
        code.reserve(missing);
        return first;
      }
      into(values.get(i), code.reserve(1));
      if (i >= wanted) {
        code.release(first + wanted);
      }
    }
    int missing = wanted - values.size();
    if (missing > 0) {
      code.add(Op.NIL, code.reserve(missing), missing - 1, 0);
    }
    return first;
  }

  void giveBack(List<Tree.Expression> values) {
    if (values.size() == 1 && values.getFirst() instanceof Tree.Call call) {
      int slot = suffixed(call, -1, -1);
      code.makeTailCall();
      code.add(Op.RETURN, slot, 0, 0);
    } else if (values.size() == 1 && !isMany(values.getFirst())) {
      code.add(Op.RETURN, ready(operand(values.getFirst())), 2, 0);
    } else {
      int first = code.free();
      int count = arguments(values);
      code.add(Op.RETURN, first, count + 1, 0);
    }
  }

  // ---- operators

  private void binary(Tree.Binary whole, int target) {
    List<Tree.Binary> chain = new ArrayList<>();
    Tree.Expression inner = whole;
    while (inner instanceof Tree.Binary binary) {
      chain.add(binary);
      inner = binary.left();
    }
    int scratch = code.free();
    int left = operand(inner);
    for (int i = chain.size() - 1; i >= 0; i--) {
      Tree.Binary binary = chain.get(i);
      int to = i == 0 ? target : scratch;
      if (isComparison(binary.operator())) {
        int jump = compare(binary, left, true);
        code.release(scratch);
        target(to);
        code.add(Op.TRUTH, to, 0, 0);
        int over = code.jump();
        code.land(jump);
        code.add(Op.TRUTH, to, 1, 0);
        code.land(over);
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

  private void arithmetic(Tree.Binary binary, int left, int scratch, int target) {
    int operation =
        switch (binary.operator()) {
          case PLUS -> Op.ADD;
          case MINUS -> Op.SUB;
          case TIMES -> Op.MUL;
          case OVER -> Op.DIV;
          case MODULO -> Op.MOD;
          default -> Op.POW;
        };
    int x;
    int y;
    if (binary.right() instanceof Tree.Number number) {
      x = ready(left);
      y = code.number(number.value());
      operation += Op.ADD_NUMBER - Op.ADD;
    } else {
      int right = operand(binary.right());
      x = ready(left);
      y = ready(right);
    }
    code.release(scratch);
    target(target);
    code.line(binary.line());
    name(0, binary.left());
    name(1, binary.right());
    code.add(operation, target, x, y);
  }

  private static boolean isComparison(Token operator) {
    return switch (operator) {
      case EQUAL, UNEQUAL, LESS, GREATER, AT_MOST, AT_LEAST -> true;
      default -> false;
    };
  }

  /** A jump that is taken if the comparison has this outcome. */
  private int compare(Tree.Binary binary, int left, boolean when) {
    Token operator = binary.operator();
    if (operator == Token.EQUAL || operator == Token.UNEQUAL) {
      return equality(binary.right(), left, when == (operator == Token.EQUAL), binary.line());
    }
    if (binary.right() instanceof Tree.Number number) {
      int constant = code.number(number.value());
      if (constant <= CodeBuffer.LARGEST_B) {
        int x = ready(left);
        code.line(binary.line());
        return code.condition(
            switch (operator) {
              case LESS -> Op.LESS_NUMBER;
              case AT_MOST -> Op.AT_MOST_NUMBER;
              case GREATER -> Op.MORE_NUMBER;
              default -> Op.AT_LEAST_NUMBER;
            },
            x,
            constant,
            when);
      }
    }
    int right = operand(binary.right());
    int x = ready(left);
    int y = ready(right);
    code.line(binary.line());
    return switch (operator) {
      case LESS -> code.condition(Op.LESS, x, y, when);
      case AT_MOST -> code.condition(Op.AT_MOST, x, y, when);
      case GREATER -> code.condition(Op.LESS, y, x, when);
      default -> code.condition(Op.AT_MOST, y, x, when);
    };
  }

  private int equality(Tree.Expression right, int left, boolean when, int line) {
    if (right instanceof Tree.Nil) {
      return code.condition(Op.IS_NIL, ready(left), 0, when);
    }
    if (right instanceof Tree.Number number) {
      int constant = code.number(number.value());
      if (constant <= CodeBuffer.LARGEST_B) {
        return code.condition(Op.EQUAL_NUMBER, ready(left), constant, when);
      }
    }
    if (right instanceof Tree.Text text) {
      int constant = code.string(text.value());
      if (constant <= CodeBuffer.LARGEST_B) {
        return code.condition(Op.EQUAL_STRING, ready(left), constant, when);
      }
    }
    int other = operand(right);
    int x = ready(left);
    int y = ready(other);
    code.line(line);
    return code.condition(Op.EQUAL, x, y, when);
  }

  private void concat(Tree.Concat whole, int target) {
    int first = code.free();
    List<Tree.Expression> parts = new ArrayList<>();
    Tree.Expression rest = whole;
    while (rest instanceof Tree.Concat concat) {
      parts.add(concat.left());
      rest = concat.right();
    }
    parts.add(rest);
    parts.forEach(part -> into(part, code.reserve(1)));
    code.line(whole.line());
    for (int i = 0; i < parts.size(); i++) {
      name(i, parts.get(i));
    }
    code.add(Op.CONCAT, target, first, parts.size());
  }

  /** {@code and} and {@code or} as a value: the first operand that decides it. */
  private void logic(Tree.Logic whole, int target) {
    int result = isOurs(target) ? target : code.reserve(1);
    List<Tree.Expression> operands = operands(whole);
    List<Integer> decided = new ArrayList<>();
    for (int i = 0; i < operands.size(); i++) {
      into(operands.get(i), result);
      if (i < operands.size() - 1) {
        decided.add(code.condition(Op.TEST, result, 0, !whole.isAnd()));
      }
    }
    code.land(decided);
    move(result, target);
  }

  /** The operands of one {@code and} behind the other, or of one {@code or}, in order. */
  private static List<Tree.Expression> operands(Tree.Logic whole) {
    List<Tree.Expression> operands = new ArrayList<>();
    Tree.Expression left = whole;
    while (left instanceof Tree.Logic logic && logic.isAnd() == whole.isAnd()) {
      operands.add(logic.right());
      left = logic.left();
    }
    operands.add(left);
    return operands.reversed();
  }

  /** Writes jumps that are taken if an expression is true, or if it is false. */
  void branch(Tree.Expression expression, boolean when, List<Integer> jumps) {
    int before = code.free();
    switch (expression) {
      case Tree.Enclosed enclosed -> branch(enclosed.inner(), when, jumps);
      case Tree.Unary unary when unary.operator() == Token.NOT ->
          branch(unary.operand(), !when, jumps);
      case Tree.Truth truth when truth.value() != when -> {
        // never
      }
      case Tree.Nil nil when when -> {
        // never
      }
      case Tree.Number number when !when -> {
        // never
      }
      case Tree.Text text when !when -> {
        // never
      }
      case Tree.Truth truth -> jumps.add(code.jump());
      case Tree.Nil nil -> jumps.add(code.jump());
      case Tree.Number number -> jumps.add(code.jump());
      case Tree.Text text -> jumps.add(code.jump());
      case Tree.Binary binary when isComparison(binary.operator()) ->
          jumps.add(compare(binary, operand(binary.left()), when));
      case Tree.Logic logic -> {
        List<Tree.Expression> operands = operands(logic);
        boolean deciding = !logic.isAnd();
        List<Integer> decided = when == deciding ? jumps : new ArrayList<>();
        for (int i = 0; i < operands.size() - 1; i++) {
          branch(operands.get(i), deciding, decided);
        }
        branch(operands.getLast(), when, jumps);
        if (when != deciding) {
          code.land(decided);
        }
      }
      default -> jumps.add(code.condition(Op.TEST, ready(operand(expression)), 0, when));
    }
    code.release(before);
  }

  // ---- tables

  private void table(Tree.Table table, int target) {
    boolean isOnTop = isOurs(target) && target == code.free() - 1;
    int made = isOnTop ? target : code.reserve(1);
    int listed = 0;
    for (Tree.Item item : table.items()) {
      listed += item.key() == null ? 1 : 0;
    }
    int keyed = table.items().size() - listed;
    if (listed > 0
        && table.items().getLast().key() == null
        && isMany(table.items().getLast().value())) {
      listed--;
    }
    code.line(table.line());
    code.add(Op.TABLE, made, Math.min(rounded(keyed), CodeBuffer.LARGEST_B), rounded(listed));
    int done = 0;
    int pending = 0;
    for (int i = 0; i < table.items().size(); i++) {
      Tree.Item item = table.items().get(i);
      if (item.key() != null) {
        int before = code.free();
        LuaString name = shortName(item.key());
        int key = name == null ? operand(item.key()) : 0;
        int value = ready(operand(item.value()));
        set(made, ready(key), name, value);
        code.release(before);
        continue;
      }
      if (i == table.items().size() - 1 && isMany(item.value())) {
        spread(item.value(), -1);
        code.add(Op.LIST, made, 0, done);
        pending = 0;
        break;
      }
      into(item.value(), code.reserve(1));
      pending++;
      if (pending == ITEMS_AT_ONCE) {
        code.add(Op.LIST, made, pending + 1, done);
        code.release(made + 1);
        done += pending;
        pending = 0;
      }
    }
    if (pending > 0) {
      code.add(Op.LIST, made, pending + 1, done);
    }
    code.release(made + 1);
    move(made, target);
  }

  /** From 16 up Redis keeps four binary digits of a size, and rounds it up. */
  static int rounded(int size) {
    int unit = (1 << Math.max(0, 28 - Integer.numberOfLeadingZeros(size))) - 1;
    return (size + unit) & ~unit;
  }

  // ---- assignments

  /**
   * Where a value goes. The parts of {@code object[key]} are evaluated before the value is.
   *
   * @param name the key, where it is a name that stands in the instruction
   */
  private record Target(Tree.Expression tree, int object, int key, @Nullable LuaString name) {}

  void assign(List<Tree.Expression> targets, List<Tree.Expression> values) {
    if (targets.size() == 1 && values.size() == 1) {
      assignOne(targets.getFirst(), values.getFirst());
      return;
    }
    List<Target> places = new ArrayList<>();
    boolean copies = assignsVariables(targets);
    for (Tree.Expression tree : targets) {
      places.add(target(tree, copies));
    }
    int first = list(values, targets.size());
    for (int i = targets.size() - 1; i >= 0; i--) {
      assign(places.get(i), first + i);
    }
  }

  private void assignOne(Tree.Expression tree, Tree.Expression value) {
    if (tree instanceof Tree.Local local
        && function.owns(local.variable())
        && !local.variable().captured) {
      into(value, local.variable().register);
      return;
    }
    Target target = target(tree, false);
    assign(target, operand(value));
  }

  private static boolean assignsVariables(List<Tree.Expression> targets) {
    return targets.stream().anyMatch(Tree.Local.class::isInstance);
  }

  /**
   * Evaluates the parts of a target.
   *
   * @param copies whether the statement may change variables that occur in them
   */
  private Target target(Tree.Expression tree, boolean copies) {
    if (!(tree instanceof Tree.Index index)) {
      return new Target(tree, 0, 0, null);
    }
    int object = copies ? copied(index.object()) : operand(index.object());
    LuaString name = shortName(index.key());
    int key = name != null ? 0 : copies ? copied(index.key()) : operand(index.key());
    return new Target(tree, object, key, name);
  }

  private int copied(Tree.Expression expression) {
    int register = code.reserve(1);
    into(expression, register);
    return register;
  }

  private void assign(Target target, int value) {
    switch (target.tree()) {
      case Tree.Local local when !function.owns(local.variable()) ->
          code.add(Op.TO_CAPTURE, ready(value), function.capture(local.variable()), 0);
      case Tree.Local local when local.variable().captured ->
          code.add(Op.TO_CELL, local.variable().register, ready(value), 0);
      case Tree.Local local -> move(ready(value), local.variable().register);
      case Tree.Global global ->
          code.add(Op.SET_GLOBAL, ready(value), 0, code.string(global.name()));
      case Tree.Index index -> {
        int from = ready(value);
        int object = ready(target.object());
        int key = ready(target.key());
        code.line(index.line());
        name(0, index.object());
        set(object, key, target.name(), from);
      }
      default -> throw new IllegalStateException("nothing else can be assigned to");
    }
  }

  private void set(int object, int key, @Nullable LuaString name, int value) {
    if (name == null) {
      code.add(Op.SET_INDEX, object, key, value);
    } else {
      code.add(Op.SET_FIELD, object, value, code.string(name));
    }
  }
}
