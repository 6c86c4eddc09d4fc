package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.Op;
import io.flotilla.statemachine.scripting.compiler.OperandName;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.NumberText;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What instructions mean in full: text that spells numbers, metatables, errors that name the
 * culprit. {@link Loop} comes here with what it has no shortcut for.
 */
@SuppressWarnings("ReferenceEquality") // a mark, and what is equal to nothing but itself
final class Semantics {
  /** Instead of the next instruction: another frame is on top now. */
  static final int OTHER_FRAME = -1;

  /** Instead of the next instruction: the coroutine yields. */
  static final int LEAVE = -2;

  /** As many tables may stand behind each other by {@code __index}. */
  private static final int LONGEST_CHAIN = 100;

  private final Interpreter interpreter;
  private final Budget budget;

  Semantics(Interpreter interpreter) {
    this.interpreter = interpreter;
    budget = interpreter.budget();
  }

  /**
   * Does the instruction before the frame's next one.
   *
   * @return the next one, or what is told above
   */
  int perform(Coroutine on, Frame frame, long instruction) {
    FunctionCode code = frame.code();
    int a = frame.base + Op.a(instruction);
    int b = frame.base + Op.b(instruction);
    int c = Op.c(instruction);
    int listEnd = on.top;
    budget.overhead(1); // this path is slower than the loop's own
    on.top = frame.base + code.registers;
    switch (Op.operation(instruction)) {
      case Op.CELL -> {
        budget.bytes(Cell.FOOTPRINT_BYTES);
        on.values[a] = new Cell(on.values[a], on.numbers[a]);
      }
      case Op.GLOBAL -> on.set(a, index(interpreter.globals(), code.strings[c]));
      case Op.SET_GLOBAL -> setIndex(interpreter.globals(), code.strings[c], on.get(a));
      case Op.FIELD -> on.set(a, index(on.get(b), code.strings[c]));
      case Op.INDEX -> on.set(a, index(on.get(b), on.get(frame.base + c)));
      case Op.SET_FIELD -> setIndex(on.get(a), code.strings[c], on.get(b));
      case Op.SET_INDEX -> setIndex(on.get(a), on.get(b), on.get(frame.base + c));
      case Op.METHOD -> {
        Object self = on.get(b);
        Object method = index(self, code.strings[c]);
        on.set(a + 1, self);
        on.set(a, method);
      }
      case Op.ADD, Op.SUB, Op.MUL, Op.DIV, Op.MOD, Op.POW ->
          on.set(a, arithmetic(Op.operation(instruction), on.get(b), on.get(frame.base + c)));
      case Op.ADD_NUMBER,
          Op.SUB_NUMBER,
          Op.MUL_NUMBER,
          Op.DIV_NUMBER,
          Op.MOD_NUMBER,
          Op.POW_NUMBER ->
          on.set(
              a,
              arithmetic(
                  Op.operation(instruction) - Op.ADD_NUMBER + Op.ADD,
                  on.get(b),
                  Values.box(code.numbers[c])));
      case Op.NEGATE -> on.set(a, negate(on.get(b)));
      case Op.NOT -> on.values[a] = !Values.isTrue(on.get(b));
      case Op.LENGTH -> on.set(a, length(on.get(b)));
      case Op.CONCAT -> on.set(a, concat(on, b, c));
      case Op.CALL -> {
        int slots = Op.b(instruction) == 0 ? listEnd - a : Op.b(instruction);
        return call(on, frame, a, slots - 1, c);
      }
      case Op.TAIL_CALL -> {
        int slots = Op.b(instruction) == 0 ? listEnd - a : Op.b(instruction);
        return tailCall(on, frame, a, slots - 1);
      }
      case Op.FOR -> {
        return prepareFor(on, a, frame.pc + c);
      }
      case Op.EACH -> {
        return each(on, frame, a, Op.b(instruction));
      }
      case Op.CLOSURE -> on.values[a] = closure(on, frame, code.functions[c]);
      case Op.MORE -> more(on, frame, a, Op.b(instruction) - 1);
      case Op.MORE_TABLE -> on.values[a] = moreTable(on, frame);
      case Op.TABLE -> on.values[a] = new LuaTable(budget, c, Op.b(instruction));
      case Op.LIST -> {
        int count = Op.b(instruction) == 0 ? listEnd - a - 1 : Op.b(instruction) - 1;
        list(on, a, count, c);
      }
      default -> {
        return condition(on, frame, instruction);
      }
    }
    return frame.pc;
  }

  private int condition(Coroutine on, Frame frame, long instruction) {
    FunctionCode code = frame.code();
    Object one = on.get(frame.base + Op.a(instruction));
    int b = Op.b(instruction);
    boolean holds =
        switch (Op.operation(instruction)) {
          case Op.EQUAL -> equal(one, on.get(frame.base + b));
          case Op.EQUAL_STRING -> rawEqual(one, code.strings[b]);
          case Op.IS_NIL -> one == null;
          case Op.LESS -> less(one, on.get(frame.base + b));
          case Op.AT_MOST -> atMost(one, on.get(frame.base + b));
          case Op.LESS_NUMBER -> less(one, Values.box(code.numbers[b]));
          case Op.AT_MOST_NUMBER -> atMost(one, Values.box(code.numbers[b]));
          case Op.MORE_NUMBER -> less(Values.box(code.numbers[b]), one);
          case Op.AT_LEAST_NUMBER -> atMost(Values.box(code.numbers[b]), one);
          default -> throw new IllegalStateException("no instruction " + instruction);
        };
    int jump = Op.c(instruction);
    return holds == ((jump & 1) != 0) ? frame.pc + (jump >> 1) : frame.pc;
  }

  // ---- calls

  private int call(Coroutine on, Frame frame, int slot, int arguments, int wanted) {
    int count = callable(on, slot, arguments);
    if (on.values[slot] instanceof Closure closure) {
      interpreter.enter(on, closure, slot, count, wanted);
      return OTHER_FRAME;
    }
    LibraryFunction function = on.libraryFunction(slot);
    if (function.body == ControlLibrary.YIELD) {
      return leave(on, slot, count);
    }
    interpreter.callLibrary(on, function, slot, count, true);
    if (wanted >= 0) {
      fill(on, slot, on.top - slot, wanted);
    }
    return frame.pc;
  }

  private int tailCall(Coroutine on, Frame frame, int slot, int arguments) {
    int count = callable(on, slot, arguments);
    if (!(on.values[slot] instanceof Closure closure)) {
      return call(on, frame, slot, count, -1);
    }
    int to = frame.function;
    int wanted = frame.wanted;
    int tailCalls = frame.tailCalls + 1;
    boolean entry = frame.entry;
    boolean byLibrary = frame.byLibrary;
    on.move(slot, to, count + 1);
    on.depth--;
    Frame next = interpreter.enter(on, closure, to, count, wanted);
    next.tailCalls = tailCalls;
    next.entry = entry;
    next.byLibrary = byLibrary;
    return OTHER_FRAME;
  }

  private int callable(Coroutine on, int slot, int arguments) {
    Object function = on.values[slot];
    if (function instanceof Closure || function instanceof LibraryFunction) {
      return arguments;
    }
    LuaTable metatable = interpreter.metatable(on.get(slot));
    if (metatable != null && metatable.get(Metafields.CALL) != null) {
      return interpreter.callable(on, slot, arguments);
    }
    throw complaint("call", on.get(slot), 0);
  }

  /** Leaves the loop: the results of this call are what the coroutine is resumed with. */
  private int leave(Coroutine on, int slot, int arguments) {
    if (on.resumer == null || on.loops != 1) {
      throw new LuaError("attempt to yield across metamethod/C-call boundary");
    }
    on.yielding = true;
    on.yielded = slot + 1;
    on.top = slot + 1 + arguments;
    return LEAVE;
  }

  /** Gives the call that yielded its results: they lie at a place of the stack, up to the top. */
  void answerYield(Coroutine on, Frame frame, int from) {
    long instruction = frame.code().code[frame.pc - 1];
    int a = frame.base + Op.a(instruction);
    int count = on.top - from;
    switch (Op.operation(instruction)) {
      case Op.CALL -> deliver(on, from, count, a, Op.c(instruction));
      case Op.EACH -> deliver(on, from, count, a + 3, Op.b(instruction));
      default -> deliver(on, from, count, a, -1);
    }
  }

  /** Moves results to where they are wanted: so many, or all, up to the top. */
  void deliver(Coroutine on, int from, int count, int to, int wanted) {
    if (wanted < 0) {
      on.move(from, to, count);
      on.top = to + count;
    } else {
      on.move(from, to, Math.min(count, wanted));
      fill(on, to, count, wanted);
    }
  }

  private static void fill(Coroutine on, int slot, int count, int wanted) {
    for (int i = count; i < wanted; i++) {
      on.values[slot + i] = null;
    }
  }

  private Closure closure(Coroutine on, Frame frame, FunctionCode code) {
    int[] captures = code.captures;
    budget.bytes(Closure.footprint(captures.length));
    Cell[] cells = new Cell[captures.length];
    for (int i = 0; i < cells.length; i++) {
      int from = captures[i];
      cells[i] = from < 0 ? frame.cells()[-1 - from] : Coroutine.cell(on.values[frame.base + from]);
    }
    return new Closure(code, cells, budget);
  }

  private void more(Coroutine on, Frame frame, int to, int wanted) {
    int count = frame.extra;
    if (wanted < 0) {
      budget.steps(count / 4);
      on.room(to + count + 1);
    }
    deliver(on, frame.base - count, count, to, wanted);
  }

  private LuaTable moreTable(Coroutine on, Frame frame) {
    LuaTable table = new LuaTable(budget, frame.extra, 1);
    for (int i = 0; i < frame.extra; i++) {
      table.put(i + 1, on.get(frame.base - frame.extra + i));
    }
    table.put(LuaString.of("n"), Values.box(frame.extra));
    return table;
  }

  private void list(Coroutine on, int a, int count, int after) {
    LuaTable table = (LuaTable) Objects.requireNonNull(on.values[a]);
    budget.steps(count / 4);
    table.arrayFor(after + count);
    for (int i = count; i > 0; i--) {
      table.put(after + i, on.get(a + i));
    }
  }

  // ---- loops

  private int prepareFor(Coroutine on, int a, int next) {
    Double first = number(on.get(a));
    Double last = number(on.get(a + 1));
    Double step = number(on.get(a + 2));
    if (first == null) {
      throw error("'for' initial value must be a number");
    }
    if (last == null) {
      throw error("'for' limit must be a number");
    }
    if (step == null) {
      throw error("'for' step must be a number");
    }
    on.set(a, Values.box(first - step));
    on.set(a + 1, last);
    on.set(a + 2, step);
    return next;
  }

  private int each(Coroutine on, Frame frame, int a, int wanted) {
    if (on.values[a] instanceof LibraryFunction function
        && function.body == ControlLibrary.NEXT
        && on.values[a + 1] instanceof LuaTable table) {
      int place = table.next(placeOf(table, on, a));
      on.numbers[a + 1] = place;
      if (place < 0) {
        return frame.pc + 1;
      }
      Object key = table.keyAt(place);
      on.set(a + 2, key);
      on.set(a + 3, key);
      if (wanted > 1) {
        on.set(a + 4, table.valueAt(place));
        fill(on, a + 3, 2, wanted);
      }
      return frame.pc + 1 + Op.c(frame.code().code[frame.pc]);
    }
    on.move(a, a + 3, 3);
    return call(on, frame, a + 3, 2, wanted);
  }

  /** Remembers the place beside the table, where no other number is looked for. */
  private static int placeOf(LuaTable table, Coroutine on, int a) {
    Object key = on.get(a + 2);
    int guess = (int) on.numbers[a + 1];
    return key != null && table.isAt(guess, key) ? guess : table.placeOf(key);
  }

  // ---- tables

  /** {@code object[key]}. */
  @Nullable Object index(@Nullable Object object, @Nullable Object key) {
    payForKey(key);
    Object at = object;
    for (int i = 0; i < LONGEST_CHAIN; i++) {
      Object handler;
      if (at instanceof LuaTable table) {
        Object value = table.get(key);
        LuaTable metatable = table.metatable();
        if (value != null || metatable == null) {
          return value;
        }
        handler = metatable.get(Metafields.INDEX);
        if (handler == null) {
          return null;
        }
      } else {
        LuaTable metatable = interpreter.metatable(at);
        handler = metatable == null ? null : metatable.get(Metafields.INDEX);
        if (handler == null) {
          throw complaint("index", at, i == 0 ? 0 : -1);
        }
      }
      if (handler instanceof Closure || handler instanceof LibraryFunction) {
        return callHandler(handler, at, key);
      }
      budget.overhead(1);
      at = handler;
    }
    throw error("loop in gettable");
  }

  /** {@code object[key] = value}. */
  void setIndex(@Nullable Object object, @Nullable Object key, @Nullable Object value) {
    payForKey(key);
    Object at = object;
    for (int i = 0; i < LONGEST_CHAIN; i++) {
      Object handler;
      if (at instanceof LuaTable table) {
        LuaTable metatable = table.metatable();
        handler = metatable == null ? null : metatable.get(Metafields.NEWINDEX);
        if (table.isReadOnly()) {
          throw error("Attempt to modify a readonly table");
        }
        if (handler == null || table.get(key) != null) {
          put(table, key, value);
          return;
        }
      } else {
        LuaTable metatable = interpreter.metatable(at);
        handler = metatable == null ? null : metatable.get(Metafields.NEWINDEX);
        if (handler == null) {
          throw complaint("index", at, i == 0 ? 0 : -1);
        }
      }
      if (handler instanceof Closure || handler instanceof LibraryFunction) {
        interpreter.callHandler(handler, at, key, value);
        return;
      }
      budget.overhead(1);
      at = handler;
    }
    throw error("loop in settable");
  }

  private void put(LuaTable table, @Nullable Object key, @Nullable Object value) {
    if (key == null) {
      throw error("table index is nil");
    }
    if (key instanceof Double number && number.isNaN()) {
      throw error("table index is NaN");
    }
    table.put(key, value);
  }

  private void payForKey(@Nullable Object key) {
    if (key instanceof LuaString text && text.length() >= Values.LONG_STRING) {
      budget.stepsForBytes(text.length());
    }
  }

  private @Nullable Object callHandler(Object handler, @Nullable Object... arguments) {
    return interpreter.callHandler(handler, arguments);
  }

  // ---- arithmetic

  private @Nullable Double number(@Nullable Object value) {
    if (value instanceof LuaString text) {
      budget.steps(1 + text.length() / 8);
    }
    return Values.toNumber(value);
  }

  private @Nullable Object arithmetic(
      int operation, @Nullable Object left, @Nullable Object right) {
    Double x = number(left);
    Double y = number(right);
    if (x != null && y != null) {
      return Values.box(calculate(operation, x, y));
    }
    Object handler = handler(eventOf(operation), left, right);
    if (handler == null) {
      throw x == null
          ? complaint("perform arithmetic on", left, 0)
          : complaint("perform arithmetic on", right, 1);
    }
    return callHandler(handler, left, right);
  }

  private double calculate(int operation, double x, double y) {
    return switch (operation) {
      case Op.ADD -> x + y;
      case Op.SUB -> x - y;
      case Op.MUL -> x * y;
      case Op.DIV -> x / y;
      case Op.MOD -> Values.modulo(x, y);
      default -> {
        budget.steps(Budget.SERIES_STEPS);
        yield Values.power(x, y);
      }
    };
  }

  private static LuaString eventOf(int operation) {
    return switch (operation) {
      case Op.ADD -> Metafields.ADD;
      case Op.SUB -> Metafields.SUB;
      case Op.MUL -> Metafields.MUL;
      case Op.DIV -> Metafields.DIV;
      case Op.MOD -> Metafields.MOD;
      default -> Metafields.POW;
    };
  }

  private @Nullable Object negate(@Nullable Object value) {
    Double number = number(value);
    if (number != null) {
      return -number;
    }
    Object handler = handler(Metafields.UNM, value, value);
    if (handler == null) {
      throw complaint("perform arithmetic on", value, 0);
    }
    return callHandler(handler, value, value);
  }

  private Double length(@Nullable Object value) {
    if (value instanceof LuaString text) {
      return Values.box(text.length());
    }
    if (value instanceof LuaTable table) {
      return Values.box(table.length());
    }
    throw complaint("get length of", value, 0);
  }

  private @Nullable Object handler(LuaString event, @Nullable Object left, @Nullable Object right) {
    LuaTable first = interpreter.metatable(left);
    Object handler = first == null ? null : first.get(event);
    if (handler == null) {
      LuaTable second = interpreter.metatable(right);
      handler = second == null ? null : second.get(event);
    }
    return handler;
  }

  // ---- text

  /** Joins from the end: what is text in one go, what has a metatable by pairs. */
  private @Nullable Object concat(Coroutine on, int from, int count) {
    int last = from + count - 1;
    while (last > from) {
      int first = last;
      while (first >= from && isText(on.values[first])) {
        first--;
      }
      first++;
      if (last - first >= 1) {
        on.values[first] = join(on, first, last);
        last = first;
        continue;
      }
      Object left = on.get(last - 1);
      Object right = on.get(last);
      Object handler = handler(Metafields.CONCAT, left, right);
      if (handler == null) {
        boolean blamesRight = left instanceof LuaString || left instanceof Double;
        throw complaint(
            "concatenate", blamesRight ? right : left, (blamesRight ? last : last - 1) - from);
      }
      last--;
      on.set(last, callHandler(handler, left, right));
    }
    return on.get(from);
  }

  private static boolean isText(@Nullable Object value) {
    return value == Coroutine.NUMBER || value instanceof LuaString;
  }

  private LuaString join(Coroutine on, int first, int last) {
    long length = 0;
    for (int i = first; i <= last; i++) {
      if (on.values[i] == Coroutine.NUMBER) {
        budget.steps(NumberText.steps(on.numbers[i]));
        on.values[i] = LuaString.of(NumberText.format(on.numbers[i]));
      }
      length += on.text(i).length();
    }
    if (length > Integer.MAX_VALUE - 64) {
      throw error("string length overflow");
    }
    budget.stepsForBytes(length);
    budget.bytes(length + LuaString.OVERHEAD_BYTES);
    byte[] joined = new byte[(int) length];
    int at = 0;
    for (int i = first; i <= last; i++) {
      byte[] part = on.text(i).bytes();
      System.arraycopy(part, 0, joined, at, part.length);
      at += part.length;
    }
    return LuaString.of(joined);
  }

  // ---- comparisons

  private boolean rawEqual(@Nullable Object one, @Nullable Object other) {
    if (one instanceof LuaString a
        && other instanceof LuaString b
        && a.length() == b.length()
        && a.length() >= Values.LONG_STRING) {
      budget.stepsForBytes(a.length());
    }
    return Values.rawEqual(one, other);
  }

  private boolean equal(@Nullable Object one, @Nullable Object other) {
    if (rawEqual(one, other)) {
      return true;
    }
    if (one instanceof LuaTable a && other instanceof LuaTable b) {
      Object handler = sharedHandler(Metafields.EQ, a.metatable(), b.metatable());
      return handler != null && Values.isTrue(callHandler(handler, one, other));
    }
    return false;
  }

  private @Nullable Object sharedHandler(
      LuaString event, @Nullable LuaTable one, @Nullable LuaTable other) {
    Object first = one == null ? null : one.get(event);
    if (first == null || one == other) {
      return first;
    }
    Object second = other == null ? null : other.get(event);
    return Values.rawEqual(first, second) ? first : null;
  }

  private boolean less(@Nullable Object one, @Nullable Object other) {
    return less(one, other, true);
  }

  /**
   * {@code one < other}.
   *
   * @param fromLua whether errors tell the place in the script: not if a library compares
   */
  boolean less(@Nullable Object one, @Nullable Object other, boolean fromLua) {
    if (one instanceof Double a && other instanceof Double b) {
      return a < b;
    }
    if (one instanceof LuaString a && other instanceof LuaString b) {
      return compare(a, b) < 0;
    }
    Object handler = orderHandler(Metafields.LT, one, other);
    if (handler == null) {
      throw incomparable(one, other, fromLua);
    }
    return Values.isTrue(callHandler(handler, one, other));
  }

  private boolean atMost(@Nullable Object one, @Nullable Object other) {
    if (one instanceof Double a && other instanceof Double b) {
      return a <= b;
    }
    if (one instanceof LuaString a && other instanceof LuaString b) {
      return compare(a, b) <= 0;
    }
    Object handler = orderHandler(Metafields.LE, one, other);
    if (handler != null) {
      return Values.isTrue(callHandler(handler, one, other));
    }
    handler = orderHandler(Metafields.LT, other, one);
    if (handler == null) {
      throw incomparable(one, other, true);
    }
    return !Values.isTrue(callHandler(handler, other, one));
  }

  private int compare(LuaString one, LuaString other) {
    budget.stepsForBytes(Math.min(one.length(), other.length()));
    return one.compareTo(other);
  }

  private @Nullable Object orderHandler(
      LuaString event, @Nullable Object one, @Nullable Object other) {
    boolean alike = Values.type(one).equals(Values.type(other));
    return alike
        ? sharedHandler(event, interpreter.metatable(one), interpreter.metatable(other))
        : null;
  }

  private LuaError incomparable(@Nullable Object one, @Nullable Object other, boolean fromLua) {
    String first = Values.type(one);
    String second = Values.type(other);
    String words =
        first.equals(second)
            ? "attempt to compare two " + first + " values"
            : "attempt to compare " + first + " with " + second;
    return fromLua ? error(words) : new LuaError(words);
  }

  // ---- errors

  private LuaError error(String words) {
    return new LuaError(interpreter.where(1, true) + words);
  }

  /** {@code attempt to index local 'user' (a nil value)}. */
  private LuaError complaint(String deed, @Nullable Object culprit, int operand) {
    Coroutine on = interpreter.running();
    Frame frame = on.frames[on.depth - 1];
    OperandName name = operand < 0 ? null : frame.code().name(frame.pc - 1, operand);
    String type = Values.type(culprit);
    return error(
        name == null
            ? "attempt to " + deed + " a " + type + " value"
            : "attempt to "
                + deed
                + " "
                + name.kind()
                + " '"
                + name.name()
                + "' (a "
                + type
                + " value)");
  }
}
