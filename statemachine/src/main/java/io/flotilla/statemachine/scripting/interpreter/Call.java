package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Context of one library function call: arguments, results, budget charges and errors. See {@link
 * Library} for usage.
 *
 * <p>Arguments are on the coroutine's stack, and results are pushed after them. The object is valid
 * until the function returns.
 */
@SuppressWarnings("ReferenceEquality") // sentinel and identity comparisons
public final class Call {
  private final Interpreter interpreter;
  private final Budget budget;
  private Coroutine coroutine;
  private int first;
  private int count;
  private int resultCount;

  /** Whether the caller is Lua code rather than a library function such as {@code pcall}. */
  private boolean fromLua;

  Call(Interpreter interpreter, Coroutine coroutine) {
    this.interpreter = interpreter;
    this.coroutine = coroutine;
    budget = interpreter.budget();
  }

  /** Starts a call whose arguments are at these stack indexes. */
  Call begin(Coroutine thread, int firstArgument, int arguments, boolean calledFromLua) {
    coroutine = thread;
    first = firstArgument;
    count = arguments;
    resultCount = 0;
    fromLua = calledFromLua;
    thread.top = firstArgument + arguments;
    return this;
  }

  /** The stack index of the first result. */
  int firstResult() {
    return first + count;
  }

  /** The number of results. */
  int resultCount() {
    return resultCount;
  }

  boolean isFromLua() {
    return fromLua;
  }

  // ---- arguments

  /** The number of arguments. */
  public int count() {
    return count;
  }

  /** Returns an argument unconverted; nil if it is absent. */
  public @Nullable Object value(int index) {
    return index <= count ? coroutine.get(first + index - 1) : null;
  }

  /** Returns an argument that may be nil but must be present. */
  public @Nullable Object checkAny(int index) {
    if (index > count) {
      throw badArgument(index, "value expected");
    }
    return value(index);
  }

  /** Whether an argument is nil or absent. */
  public boolean isNil(int index) {
    return index > count || coroutine.values[first + index - 1] == null;
  }

  /** Whether an argument is true in a condition. */
  public boolean isTrue(int index) {
    return Values.isTrue(value(index));
  }

  /** Returns a number argument, coercing a numeric string. */
  public double number(int index) {
    if (index <= count && coroutine.values[first + index - 1] == Coroutine.NUMBER) {
      return coroutine.numbers[first + index - 1];
    }
    Object value = value(index);
    if (value instanceof LuaString text) {
      budget.chargeStepsForBytes(text.length());
    }
    Double number = Values.toNumber(value);
    if (number == null) {
      throw wrongType(index, "number");
    }
    return number;
  }

  /** Returns a number argument truncated to a 64-bit integer. */
  public long integer(int index) {
    return Values.toLong(number(index));
  }

  /** Returns a number argument truncated to a 64-bit integer, or the default for nil. */
  public long integer(int index, long defaultValue) {
    return isNil(index) ? defaultValue : integer(index);
  }

  /** Returns a string argument, coercing a number. */
  public LuaString string(int index) {
    LuaString text = Values.toLuaString(value(index));
    if (text == null) {
      throw wrongType(index, "string");
    }
    return text;
  }

  /** Returns a string argument, coercing a number, or the default for nil. */
  public LuaString string(int index, LuaString defaultValue) {
    return isNil(index) ? defaultValue : string(index);
  }

  /** Returns a table argument. */
  public LuaTable table(int index) {
    if (value(index) instanceof LuaTable table) {
      return table;
    }
    throw wrongType(index, "table");
  }

  /** Returns a function argument. */
  public LuaFunction function(int index) {
    if (value(index) instanceof LuaFunction function) {
      return function;
    }
    throw wrongType(index, "function");
  }

  /**
   * Returns the table, or throws if it is read-only. Required before writing to a table passed by a
   * script.
   */
  public LuaTable checkWritable(LuaTable table) {
    if (table.isReadOnly()) {
      throw new LuaError("Attempt to modify a readonly table");
    }
    return table;
  }

  // ---- results

  /** Whether the call is a statement, which discards its results. */
  public boolean isStatement() {
    return fromLua && interpreter.runsCallStatement();
  }

  /** Pushes a result. */
  public void push(@Nullable Object value) {
    int slot = nextResultSlot();
    coroutine.set(slot, value);
  }

  /** Pushes a number result. */
  public void push(double number) {
    int slot = nextResultSlot();
    coroutine.values[slot] = Coroutine.NUMBER;
    coroutine.numbers[slot] = number;
  }

  /** Pushes a boolean result. */
  public void push(boolean value) {
    coroutine.values[nextResultSlot()] = value;
  }

  /** Finishes the buffer and pushes it as a string result. */
  public void push(LuaBuffer buffer) {
    push((Object) buffer.toLuaString());
  }

  private int nextResultSlot() {
    int slot = first + count + resultCount;
    if (slot >= coroutine.values.length) {
      coroutine.ensureStack(slot + 1);
    }
    resultCount++;
    coroutine.top = slot + 1;
    return slot;
  }

  // ---- errors

  /** Creates an error with this message, prefixed with the script position. */
  public LuaError error(String message) {
    return new LuaError(where(1) + message);
  }

  /** Creates an error with a message supplied by the script, prefixed with the script position. */
  public LuaError error(LuaString message) {
    return new LuaError(newBuffer(message.length() + 64L).add(where(1)).add(message).toLuaString());
  }

  /**
   * {@code bad argument #2 to 'rep' (message)}, using the name by which the function was called.
   */
  public LuaError badArgument(int index, String message) {
    return interpreter.badArgument(this, index, message);
  }

  /** {@code bad argument #2 to 'rep' (number expected, got nil)}. */
  public LuaError wrongType(int index, String expected) {
    return badArgument(
        index,
        expected + " expected, got " + (index > count ? "no value" : Values.type(value(index))));
  }

  /**
   * Returns the script position, such as {@code user_script:3: }, or an empty string if there is
   * none.
   *
   * @param level 1 for the caller of this function, 2 for its caller
   */
  public String where(int level) {
    return interpreter.where(level, fromLua);
  }

  // ---- charging and allocation

  /**
   * Calls an argument with the remaining arguments and pushes its results.
   *
   * @return the number of results
   */
  int callArgument(int index) {
    int slot = first + count + resultCount;
    int arguments = Math.max(0, count - index);
    coroutine.ensureStack(slot + arguments + 1);
    if (index <= count) {
      coroutine.move(first + index - 1, slot, arguments + 1);
    } else {
      coroutine.values[slot] = null;
    }
    int returned = interpreter.call(coroutine, slot, arguments, true);
    resultCount += returned;
    return returned;
  }

  /** Calls an argument with no arguments and pushes its results. */
  void callWithoutArguments(int index) {
    int slot = first + count + resultCount;
    coroutine.ensureStack(slot + 1);
    coroutine.move(first + index - 1, slot, 1);
    resultCount += interpreter.call(coroutine, slot, 0, true);
  }

  /**
   * Resumes a coroutine with the arguments starting at {@code from} and pushes what it yields or
   * returns.
   */
  void pushResumeResults(Coroutine thread, int from) {
    int slot = first + count + resultCount;
    int arguments = Math.max(0, count - from + 1);
    coroutine.ensureStack(slot + arguments);
    coroutine.move(first + from - 1, slot, arguments);
    resultCount += interpreter.resume(thread, slot, arguments);
  }

  /** Discards all results. */
  void clearResults() {
    resultCount = 0;
    coroutine.top = first + count;
  }

  /** Charges steps. Call before doing the work. */
  public void chargeSteps(long number) {
    budget.chargeSteps(number);
  }

  /** Charges steps for copying or comparing this many bytes. Call before doing the work. */
  public void chargeStepsForBytes(long number) {
    budget.chargeStepsForBytes(number);
  }

  /** Charges memory that no table or {@link LuaBuffer} accounts for. Call before allocating it. */
  public void chargeBytes(long number) {
    budget.chargeLibraryBytes(number);
  }

  /** The script's remaining budget. */
  public Budget budget() {
    return budget;
  }

  /** Creates a table with the given array and hash sizes. */
  public LuaTable newTable(int arraySize, int hashSize) {
    return new LuaTable(budget, arraySize, hashSize);
  }

  /** Creates a string buffer with the given initial capacity in bytes. */
  public LuaBuffer newBuffer(long capacity) {
    return new LuaBuffer(budget, capacity);
  }

  // ---- interpreter and host access

  /**
   * Calls a function, or a value with {@code __call}, synchronously. The callee cannot yield, and
   * such calls nest at most 200 deep.
   *
   * @return the first result
   */
  public @Nullable Object invoke(@Nullable Object function, @Nullable Object... arguments) {
    return interpreter.invoke(function, arguments);
  }

  /** {@code object[key]}, honoring the {@code __index} metamethod. */
  public @Nullable Object index(@Nullable Object object, @Nullable Object key) {
    return interpreter.semantics().index(object, key);
  }

  /** Whether one value sorts before another, using the order function or else {@code <}. */
  public boolean isLess(@Nullable LuaFunction order, @Nullable Object one, @Nullable Object other) {
    if (order != null) {
      return interpreter.callComparator(order, one, other);
    }
    if (one instanceof Double a && other instanceof Double b) {
      return a < b;
    }
    return interpreter.semantics().less(one, other, false);
  }

  /** The result of {@code tostring}, honoring the {@code __tostring} metamethod. */
  public @Nullable Object tostring(@Nullable Object value) {
    return interpreter.tostring(value);
  }

  /** The metatable of any value, or null. */
  public @Nullable LuaTable metatable(@Nullable Object value) {
    return interpreter.metatable(value);
  }

  /** A value's metatable field such as {@code __index}, or nil. */
  public @Nullable Object metafield(@Nullable Object value, LuaString event) {
    LuaTable metatable = interpreter.metatable(value);
    return metatable == null ? null : metatable.get(event);
  }

  /** The host, which provides Redis commands and the PRNG. */
  public Host host() {
    return interpreter.host();
  }

  /** Returns a library's state for this script invocation, creating it on first use. */
  public <T> T state(Class<T> type, Supplier<T> initializer) {
    return interpreter.state(type, initializer);
  }

  Interpreter interpreter() {
    return interpreter;
  }
}
