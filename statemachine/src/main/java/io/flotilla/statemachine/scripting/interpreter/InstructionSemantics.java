package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.Op;
import io.flotilla.statemachine.scripting.compiler.OperandName;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The interpreter's slow path: full instruction semantics, including string coercion, metamethods,
 * and errors that name the offending variable. {@link DispatchLoop} calls it when no fast path
 * applies.
 */
@SuppressWarnings("ReferenceEquality") // sentinel and identity comparisons
final class InstructionSemantics {
  /** Returned instead of a pc: a different frame is now on top. */
  static final int FRAME_CHANGED = -1;

  /** Returned instead of a pc: the coroutine yields. */
  static final int YIELDED = -2;

  /** Maximum length of an {@code __index} chain. */
  private static final int MAX_METATABLE_CHAIN = 100;

  private final Interpreter interpreter;
  private final Budget budget;

  InstructionSemantics(Interpreter interpreter) {
    this.interpreter = interpreter;
    budget = interpreter.budget();
  }

  /**
   * Executes the instruction before the frame's pc.
   *
   * @return the next pc, {@link #FRAME_CHANGED} or {@link #YIELDED}
   */
  int execute(Coroutine thread, Frame frame, long instruction) {
    FunctionCode code = frame.code();
    int a = frame.base + Op.a(instruction);
    int b = frame.base + Op.b(instruction);
    int c = Op.c(instruction);
    int listEnd = thread.top;
    interpreter.betweenInstructions();
    budget.chargeOverhead(1); // the slow path costs an extra step
    thread.top = frame.base + code.registers;
    switch (Op.opcode(instruction)) {
      case Op.NEW_CELL -> {
        budget.chargeBytes(UpvalueCell.FOOTPRINT_BYTES);
        thread.values[a] = new UpvalueCell(thread.values[a], thread.numbers[a]);
      }
      case Op.GET_GLOBAL -> thread.set(a, index(interpreter.globals(), code.strings[c]));
      case Op.SET_GLOBAL -> setIndex(interpreter.globals(), code.strings[c], thread.get(a));
      case Op.GET_FIELD -> thread.set(a, index(thread.get(b), code.strings[c]));
      case Op.GET_INDEX -> thread.set(a, index(thread.get(b), thread.get(frame.base + c)));
      case Op.SET_FIELD -> setIndex(thread.get(a), code.strings[c], thread.get(b));
      case Op.SET_INDEX -> setIndex(thread.get(a), thread.get(b), thread.get(frame.base + c));
      case Op.SELF -> {
        Object self = thread.get(b);
        Object method = index(self, code.strings[c]);
        thread.set(a + 1, self);
        thread.set(a, method);
      }
      case Op.ADD, Op.SUB, Op.MUL, Op.DIV, Op.MOD, Op.POW ->
          thread.set(
              a, arithmetic(Op.opcode(instruction), thread.get(b), thread.get(frame.base + c)));
      case Op.ADD_NUMBER,
          Op.SUB_NUMBER,
          Op.MUL_NUMBER,
          Op.DIV_NUMBER,
          Op.MOD_NUMBER,
          Op.POW_NUMBER ->
          thread.set(
              a,
              arithmetic(
                  Op.opcode(instruction) - Op.ADD_NUMBER + Op.ADD,
                  thread.get(b),
                  Values.box(code.numbers[c])));
      case Op.NEGATE -> thread.set(a, negate(thread.get(b)));
      case Op.NOT -> thread.values[a] = !Values.isTrue(thread.get(b));
      case Op.LENGTH -> thread.set(a, length(thread.get(b)));
      case Op.CONCAT -> thread.set(a, concat(thread, b, c));
      case Op.CALL -> {
        int slots = Op.b(instruction) == 0 ? listEnd - a : Op.b(instruction);
        return call(thread, frame, a, slots - 1, c);
      }
      case Op.TAIL_CALL -> {
        int slots = Op.b(instruction) == 0 ? listEnd - a : Op.b(instruction);
        return tailCall(thread, frame, a, slots - 1);
      }
      case Op.FOR_PREP -> {
        return prepareFor(thread, a, frame.pc + c);
      }
      case Op.GENERIC_FOR_CALL -> {
        return genericForCall(thread, frame, a, Op.b(instruction));
      }
      case Op.CLOSURE -> thread.values[a] = closure(thread, frame, code.functions[c]);
      case Op.VARARG -> varargs(thread, frame, a, Op.b(instruction) - 1);
      case Op.VARARG_TABLE -> thread.values[a] = varargTable(thread, frame);
      case Op.NEW_TABLE -> thread.values[a] = new LuaTable(budget, c, Op.b(instruction));
      case Op.SET_LIST -> {
        int count = Op.b(instruction) == 0 ? listEnd - a - 1 : Op.b(instruction) - 1;
        setList(thread, a, count, c);
      }
      default -> {
        return condition(thread, frame, instruction);
      }
    }
    return frame.pc;
  }

  private int condition(Coroutine thread, Frame frame, long instruction) {
    FunctionCode code = frame.code();
    Object one = thread.get(frame.base + Op.a(instruction));
    int b = Op.b(instruction);
    boolean outcome =
        switch (Op.opcode(instruction)) {
          case Op.EQUAL -> equal(one, thread.get(frame.base + b));
          case Op.EQUAL_STRING -> rawEqual(one, code.strings[b]);
          case Op.IS_NIL -> one == null;
          case Op.LESS -> less(one, thread.get(frame.base + b));
          case Op.LESS_EQUAL -> lessEqual(one, thread.get(frame.base + b));
          case Op.LESS_NUMBER -> less(one, Values.box(code.numbers[b]));
          case Op.LESS_EQUAL_NUMBER -> lessEqual(one, Values.box(code.numbers[b]));
          case Op.GREATER_NUMBER -> less(Values.box(code.numbers[b]), one);
          case Op.GREATER_EQUAL_NUMBER -> lessEqual(Values.box(code.numbers[b]), one);
          default -> throw new IllegalStateException("unknown instruction: " + instruction);
        };
    int jump = Op.c(instruction);
    return outcome == ((jump & 1) != 0) ? frame.pc + (jump >> 1) : frame.pc;
  }

  // ---- calls

  private int call(Coroutine thread, Frame frame, int slot, int arguments, int expectedResults) {
    int count = resolveCallable(thread, slot, arguments);
    if (thread.values[slot] instanceof Closure closure) {
      interpreter.pushFrame(thread, closure, slot, count, expectedResults);
      return FRAME_CHANGED;
    }
    LibraryFunction function = thread.libraryFunction(slot);
    if (function.body == ControlLibrary.YIELD) {
      return suspend(thread, slot, count);
    }
    interpreter.callLibrary(thread, function, slot, count, true);
    if (expectedResults >= 0) {
      padWithNil(thread, slot, thread.top - slot, expectedResults);
    }
    return frame.pc;
  }

  private int tailCall(Coroutine thread, Frame frame, int slot, int arguments) {
    int count = resolveCallable(thread, slot, arguments);
    if (!(thread.values[slot] instanceof Closure closure)) {
      return call(thread, frame, slot, count, -1);
    }
    int to = frame.function;
    int expectedResults = frame.expectedResults;
    int tailCalls = frame.tailCalls + 1;
    boolean calledFromJava = frame.calledFromJava;
    boolean calledByLibrary = frame.calledByLibrary;
    thread.move(slot, to, count + 1);
    thread.depth--;
    Frame next = interpreter.pushFrame(thread, closure, to, count, expectedResults);
    next.tailCalls = tailCalls;
    next.calledFromJava = calledFromJava;
    next.calledByLibrary = calledByLibrary;
    return FRAME_CHANGED;
  }

  private int resolveCallable(Coroutine thread, int slot, int arguments) {
    Object function = thread.values[slot];
    if (function instanceof Closure || function instanceof LibraryFunction) {
      return arguments;
    }
    LuaTable metatable = interpreter.metatable(thread.get(slot));
    if (metatable != null && metatable.get(Metafields.CALL) != null) {
      return interpreter.resolveCallable(thread, slot, arguments);
    }
    throw typeError("call", thread.get(slot), 0);
  }

  /** Exits the dispatch loop. The arguments of the next resume become the results of this call. */
  private int suspend(Coroutine thread, int slot, int arguments) {
    if (thread.resumer == null || thread.loopNesting != 1) {
      throw new LuaError("attempt to yield across metamethod/C-call boundary");
    }
    thread.yielding = true;
    thread.yieldBase = slot + 1;
    thread.top = slot + 1 + arguments;
    return YIELDED;
  }

  /**
   * Completes the call that yielded. Its results are on the stack from {@code from} up to the top.
   */
  void finishYield(Coroutine thread, Frame frame, int from) {
    long instruction = frame.code().code[frame.pc - 1];
    int a = frame.base + Op.a(instruction);
    int count = thread.top - from;
    switch (Op.opcode(instruction)) {
      case Op.CALL -> moveResults(thread, from, count, a, Op.c(instruction));
      case Op.GENERIC_FOR_CALL -> moveResults(thread, from, count, a + 3, Op.b(instruction));
      default -> moveResults(thread, from, count, a, -1);
    }
  }

  /**
   * Moves results to their destination, adjusted to the expected count (-1 for all, up to the top).
   */
  void moveResults(Coroutine thread, int from, int count, int to, int expectedResults) {
    if (expectedResults < 0) {
      thread.move(from, to, count);
      thread.top = to + count;
    } else {
      thread.move(from, to, Math.min(count, expectedResults));
      padWithNil(thread, to, count, expectedResults);
    }
  }

  private static void padWithNil(Coroutine thread, int slot, int count, int expectedResults) {
    for (int i = count; i < expectedResults; i++) {
      thread.values[slot + i] = null;
    }
  }

  private Closure closure(Coroutine thread, Frame frame, FunctionCode code) {
    int[] upvalues = code.upvalues;
    budget.chargeBytes(Closure.footprint(upvalues.length));
    UpvalueCell[] cells = new UpvalueCell[upvalues.length];
    for (int i = 0; i < cells.length; i++) {
      int from = upvalues[i];
      cells[i] =
          from < 0 ? frame.cells()[-1 - from] : Coroutine.cell(thread.values[frame.base + from]);
    }
    return new Closure(code, cells, budget);
  }

  private void varargs(Coroutine thread, Frame frame, int to, int expectedResults) {
    int count = frame.varargCount;
    if (expectedResults < 0) {
      budget.chargeSteps(count / 4);
      thread.ensureStack(to + count + 1);
    }
    moveResults(thread, frame.base - count, count, to, expectedResults);
  }

  private LuaTable varargTable(Coroutine thread, Frame frame) {
    LuaTable table = new LuaTable(budget, frame.varargCount, 1);
    for (int i = 0; i < frame.varargCount; i++) {
      table.put(i + 1, thread.get(frame.base - frame.varargCount + i));
    }
    table.put(LuaString.of("n"), Values.box(frame.varargCount));
    return table;
  }

  private void setList(Coroutine thread, int a, int count, int after) {
    LuaTable table = (LuaTable) Objects.requireNonNull(thread.values[a]);
    budget.chargeSteps(count / 4);
    table.ensureArraySize(after + count);
    for (int i = count; i > 0; i--) {
      table.put(after + i, thread.get(a + i));
    }
  }

  // ---- loops

  private int prepareFor(Coroutine thread, int a, int next) {
    Double first = number(thread.get(a));
    Double last = number(thread.get(a + 1));
    Double step = number(thread.get(a + 2));
    if (first == null) {
      throw error("'for' initial value must be a number");
    }
    if (last == null) {
      throw error("'for' limit must be a number");
    }
    if (step == null) {
      throw error("'for' step must be a number");
    }
    thread.set(a, Values.box(first - step));
    thread.set(a + 1, last);
    thread.set(a + 2, step);
    return next;
  }

  private int genericForCall(Coroutine thread, Frame frame, int a, int expectedResults) {
    if (thread.values[a] instanceof LibraryFunction function
        && function.body == ControlLibrary.NEXT
        && thread.values[a + 1] instanceof LuaTable table) {
      int position = table.next(controlKeyPosition(table, thread, a));
      thread.numbers[a + 1] = position;
      if (position < 0) {
        return frame.pc + 1;
      }
      Object key = table.keyAt(position);
      thread.set(a + 2, key);
      thread.set(a + 3, key);
      if (expectedResults > 1) {
        thread.set(a + 4, table.valueAt(position));
        padWithNil(thread, a + 3, 2, expectedResults);
      }
      return frame.pc + 1 + Op.c(frame.code().code[frame.pc]);
    }
    thread.move(a, a + 3, 3);
    return call(thread, frame, a + 3, 2, expectedResults);
  }

  /**
   * Finds the control key's position, trying first the one cached in the table register's unused
   * number slot.
   */
  private static int controlKeyPosition(LuaTable table, Coroutine thread, int a) {
    Object key = thread.get(a + 2);
    int cached = (int) thread.numbers[a + 1];
    return key != null && table.isAt(cached, key) ? cached : table.positionOf(key);
  }

  // ---- tables

  /** {@code object[key]}. */
  @Nullable Object index(@Nullable Object object, @Nullable Object key) {
    chargeForKey(key);
    Object current = object;
    for (int i = 0; i < MAX_METATABLE_CHAIN; i++) {
      Object metamethod;
      if (current instanceof LuaTable table) {
        Object value = table.get(key);
        LuaTable metatable = table.metatable();
        if (value != null || metatable == null) {
          return value;
        }
        metamethod = metatable.get(Metafields.INDEX);
        if (metamethod == null) {
          return null;
        }
      } else {
        LuaTable metatable = interpreter.metatable(current);
        metamethod = metatable == null ? null : metatable.get(Metafields.INDEX);
        if (metamethod == null) {
          throw typeError("index", current, i == 0 ? 0 : -1);
        }
      }
      if (metamethod instanceof Closure || metamethod instanceof LibraryFunction) {
        return callMetamethod(metamethod, current, key);
      }
      budget.chargeOverhead(1);
      current = metamethod;
    }
    throw error("loop in gettable");
  }

  /** {@code object[key] = value}. */
  void setIndex(@Nullable Object object, @Nullable Object key, @Nullable Object value) {
    chargeForKey(key);
    Object current = object;
    for (int i = 0; i < MAX_METATABLE_CHAIN; i++) {
      Object metamethod;
      if (current instanceof LuaTable table) {
        LuaTable metatable = table.metatable();
        metamethod = metatable == null ? null : metatable.get(Metafields.NEWINDEX);
        if (table.isReadOnly()) {
          throw error("Attempt to modify a readonly table");
        }
        if (metamethod == null || table.get(key) != null) {
          put(table, key, value);
          return;
        }
      } else {
        LuaTable metatable = interpreter.metatable(current);
        metamethod = metatable == null ? null : metatable.get(Metafields.NEWINDEX);
        if (metamethod == null) {
          throw typeError("index", current, i == 0 ? 0 : -1);
        }
      }
      if (metamethod instanceof Closure || metamethod instanceof LibraryFunction) {
        interpreter.callMetamethod(metamethod, current, key, value);
        return;
      }
      budget.chargeOverhead(1);
      current = metamethod;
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

  private void chargeForKey(@Nullable Object key) {
    if (key instanceof LuaString text && text.length() >= Values.LONG_STRING) {
      budget.chargeStepsForBytes(text.length());
    }
  }

  private @Nullable Object callMetamethod(Object metamethod, @Nullable Object... arguments) {
    return interpreter.callMetamethod(metamethod, arguments);
  }

  // ---- arithmetic

  private @Nullable Double number(@Nullable Object value) {
    if (value instanceof LuaString text) {
      budget.chargeSteps(1 + text.length() / 8);
    }
    return Values.toNumber(value);
  }

  private @Nullable Object arithmetic(int opcode, @Nullable Object left, @Nullable Object right) {
    Double x = number(left);
    Double y = number(right);
    if (x != null && y != null) {
      return Values.box(Nans.result(calculate(opcode, x, y), x, y));
    }
    Object metamethod = metamethod(eventOf(opcode), left, right);
    if (metamethod == null) {
      throw x == null
          ? typeError("perform arithmetic on", left, 0)
          : typeError("perform arithmetic on", right, 1);
    }
    return callMetamethod(metamethod, left, right);
  }

  private double calculate(int opcode, double x, double y) {
    return switch (opcode) {
      case Op.ADD -> x + y;
      case Op.SUB -> x - y;
      case Op.MUL -> x * y;
      case Op.DIV -> x / y;
      case Op.MOD -> Values.modulo(x, y);
      default -> {
        budget.chargeSteps(Budget.TRANSCENDENTAL_STEPS);
        yield Values.power(x, y);
      }
    };
  }

  private static LuaString eventOf(int opcode) {
    return switch (opcode) {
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
      return Nans.signed(-number, !Nans.isPositive(number), interpreter.host().featureLevel());
    }
    Object metamethod = metamethod(Metafields.UNM, value, value);
    if (metamethod == null) {
      throw typeError("perform arithmetic on", value, 0);
    }
    return callMetamethod(metamethod, value, value);
  }

  private Double length(@Nullable Object value) {
    if (value instanceof LuaString text) {
      return Values.box(text.length());
    }
    if (value instanceof LuaTable table) {
      return Values.box(table.length());
    }
    throw typeError("get length of", value, 0);
  }

  private @Nullable Object metamethod(
      LuaString event, @Nullable Object left, @Nullable Object right) {
    LuaTable first = interpreter.metatable(left);
    Object metamethod = first == null ? null : first.get(event);
    if (metamethod == null) {
      LuaTable second = interpreter.metatable(right);
      metamethod = second == null ? null : second.get(event);
    }
    return metamethod;
  }

  // ---- concatenation

  /**
   * Concatenates right to left: runs of strings and numbers at once, other operands pairwise
   * through their metamethod.
   */
  private @Nullable Object concat(Coroutine thread, int from, int count) {
    int last = from + count - 1;
    while (last > from) {
      int first = last;
      while (first >= from && isStringOrNumber(thread.values[first])) {
        first--;
      }
      first++;
      if (last - first >= 1) {
        thread.values[first] = join(thread, first, last);
        last = first;
        continue;
      }
      Object left = thread.get(last - 1);
      Object right = thread.get(last);
      Object metamethod = metamethod(Metafields.CONCAT, left, right);
      if (metamethod == null) {
        boolean blamesRight = left instanceof LuaString || left instanceof Double;
        throw typeError(
            "concatenate", blamesRight ? right : left, (blamesRight ? last : last - 1) - from);
      }
      last--;
      thread.set(last, callMetamethod(metamethod, left, right));
    }
    return thread.get(from);
  }

  private static boolean isStringOrNumber(@Nullable Object value) {
    return value == Coroutine.NUMBER || value instanceof LuaString;
  }

  private LuaString join(Coroutine thread, int first, int last) {
    long length = 0;
    for (int i = first; i <= last; i++) {
      if (thread.values[i] == Coroutine.NUMBER) {
        budget.chargeSteps(CNumberFormat.steps(thread.numbers[i]));
        thread.values[i] = LuaString.of(CNumberFormat.format(thread.numbers[i]));
      }
      length += thread.string(i).length();
    }
    if (length > Integer.MAX_VALUE - 64) {
      throw error("string length overflow");
    }
    budget.chargeStepsForBytes(length);
    budget.chargeBytes(length + LuaString.OVERHEAD_BYTES);
    byte[] joined = new byte[(int) length];
    int offset = 0;
    for (int i = first; i <= last; i++) {
      byte[] part = thread.string(i).bytes();
      System.arraycopy(part, 0, joined, offset, part.length);
      offset += part.length;
    }
    return LuaString.of(joined);
  }

  // ---- comparisons

  private boolean rawEqual(@Nullable Object one, @Nullable Object other) {
    if (one instanceof LuaString a
        && other instanceof LuaString b
        && a.length() == b.length()
        && a.length() >= Values.LONG_STRING) {
      budget.chargeStepsForBytes(a.length());
    }
    return Values.rawEqual(one, other);
  }

  private boolean equal(@Nullable Object one, @Nullable Object other) {
    if (rawEqual(one, other)) {
      return true;
    }
    if (one instanceof LuaTable a && other instanceof LuaTable b) {
      Object metamethod = sharedMetamethod(Metafields.EQ, a.metatable(), b.metatable());
      return metamethod != null && Values.isTrue(callMetamethod(metamethod, one, other));
    }
    return false;
  }

  private @Nullable Object sharedMetamethod(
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
   * @param fromLua whether errors include the script position; false if a library function compares
   */
  boolean less(@Nullable Object one, @Nullable Object other, boolean fromLua) {
    if (one instanceof Double a && other instanceof Double b) {
      return a < b;
    }
    if (one instanceof LuaString a && other instanceof LuaString b) {
      return compare(a, b) < 0;
    }
    Object metamethod = orderMetamethod(Metafields.LT, one, other);
    if (metamethod == null) {
      throw orderError(one, other, fromLua);
    }
    return Values.isTrue(callMetamethod(metamethod, one, other));
  }

  private boolean lessEqual(@Nullable Object one, @Nullable Object other) {
    if (one instanceof Double a && other instanceof Double b) {
      return a <= b;
    }
    if (one instanceof LuaString a && other instanceof LuaString b) {
      return compare(a, b) <= 0;
    }
    Object metamethod = orderMetamethod(Metafields.LE, one, other);
    if (metamethod != null) {
      return Values.isTrue(callMetamethod(metamethod, one, other));
    }
    metamethod = orderMetamethod(Metafields.LT, other, one);
    if (metamethod == null) {
      throw orderError(one, other, true);
    }
    return !Values.isTrue(callMetamethod(metamethod, other, one));
  }

  private int compare(LuaString one, LuaString other) {
    budget.chargeStepsForBytes(Math.min(one.length(), other.length()));
    return one.compareTo(other);
  }

  private @Nullable Object orderMetamethod(
      LuaString event, @Nullable Object one, @Nullable Object other) {
    boolean sameType = Values.type(one).equals(Values.type(other));
    return sameType
        ? sharedMetamethod(event, interpreter.metatable(one), interpreter.metatable(other))
        : null;
  }

  private LuaError orderError(@Nullable Object one, @Nullable Object other, boolean fromLua) {
    String first = Values.type(one);
    String second = Values.type(other);
    String message =
        first.equals(second)
            ? "attempt to compare two " + first + " values"
            : "attempt to compare " + first + " with " + second;
    return fromLua ? error(message) : new LuaError(message);
  }

  // ---- errors

  private LuaError error(String message) {
    return new LuaError(interpreter.where(1, true) + message);
  }

  /** {@code attempt to index local 'user' (a nil value)}. */
  private LuaError typeError(String action, @Nullable Object value, int operand) {
    Coroutine thread = interpreter.running();
    Frame frame = thread.frames[thread.depth - 1];
    OperandName name = operand < 0 ? null : frame.code().name(frame.pc - 1, operand);
    String type = Values.type(value);
    return error(
        name == null
            ? "attempt to " + action + " a " + type + " value"
            : "attempt to "
                + action
                + " "
                + name.kind()
                + " '"
                + name.name()
                + "' (a "
                + type
                + " value)");
  }
}
