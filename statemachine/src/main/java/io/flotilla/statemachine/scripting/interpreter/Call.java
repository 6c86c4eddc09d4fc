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
 * One call of a library's function: its arguments, its results, what it pays, and how it fails.
 * {@link Library} tells how all of it is used.
 *
 * <p>Arguments lie on the stack of the coroutine; results are put behind them. The object is valid
 * until the function returns.
 */
@SuppressWarnings("ReferenceEquality") // a mark, and what is equal to nothing but itself
public final class Call {
  private final Interpreter interpreter;
  private final Budget budget;
  private Coroutine coroutine;
  private int first;
  private int count;
  private int given;

  /** Whether Lua code called, and not a library such as {@code pcall}. */
  private boolean fromLua;

  Call(Interpreter interpreter, Coroutine coroutine) {
    this.interpreter = interpreter;
    this.coroutine = coroutine;
    budget = interpreter.budget();
  }

  /** Begins a call whose arguments lie at these places. */
  Call begin(Coroutine on, int firstArgument, int arguments, boolean calledFromLua) {
    coroutine = on;
    first = firstArgument;
    count = arguments;
    given = 0;
    fromLua = calledFromLua;
    on.top = firstArgument + arguments;
    return this;
  }

  /** Where the results lie. */
  int results() {
    return first + count;
  }

  /** How many results there are. */
  int given() {
    return given;
  }

  boolean isFromLua() {
    return fromLua;
  }

  // ---- arguments

  /** The number of arguments. */
  public int count() {
    return count;
  }

  /** An argument as it is; nil if there are fewer. */
  public @Nullable Object value(int index) {
    return index <= count ? coroutine.get(first + index - 1) : null;
  }

  /** An argument that may be nil, but must be there. */
  public @Nullable Object any(int index) {
    if (index > count) {
      throw badArgument(index, "value expected");
    }
    return value(index);
  }

  /** Whether an argument is nil or not there. */
  public boolean isNil(int index) {
    return index > count || coroutine.values[first + index - 1] == null;
  }

  /** Whether a condition would take an argument for true. */
  public boolean isTrue(int index) {
    return Values.isTrue(value(index));
  }

  /** A number, or text that spells one. */
  public double number(int index) {
    if (index <= count && coroutine.values[first + index - 1] == Coroutine.NUMBER) {
      return coroutine.numbers[first + index - 1];
    }
    Object value = value(index);
    if (value instanceof LuaString text) {
      budget.stepsForBytes(text.length());
    }
    Double number = Values.toNumber(value);
    if (number == null) {
      throw wrongType(index, "number");
    }
    return number;
  }

  /** A number, or this one for nil. */
  public double number(int index, double otherwise) {
    return isNil(index) ? otherwise : number(index);
  }

  /** A number cut to 64 bits. */
  public long integer(int index) {
    return Values.toLong(number(index));
  }

  /** A number cut to 64 bits, or this one for nil. */
  public long integer(int index, long otherwise) {
    return isNil(index) ? otherwise : integer(index);
  }

  /** A string, or a number as text. */
  public LuaString string(int index) {
    LuaString text = Values.toText(value(index));
    if (text == null) {
      throw wrongType(index, "string");
    }
    return text;
  }

  /** A string or a number as text, or this one for nil. */
  public LuaString string(int index, LuaString otherwise) {
    return isNil(index) ? otherwise : string(index);
  }

  /** A table. */
  public LuaTable table(int index) {
    if (value(index) instanceof LuaTable table) {
      return table;
    }
    throw wrongType(index, "table");
  }

  /** A function. */
  public LuaFunction function(int index) {
    if (value(index) instanceof LuaFunction function) {
      return function;
    }
    throw wrongType(index, "function");
  }

  /** The table, if scripts may change it: each function that writes to a given table asks. */
  public LuaTable changeable(LuaTable table) {
    if (table.isReadOnly()) {
      throw new LuaError("Attempt to modify a readonly table");
    }
    return table;
  }

  // ---- results

  /** One more result. */
  public void give(@Nullable Object value) {
    int place = next();
    coroutine.set(place, value);
  }

  /** One more result, a number. */
  public void give(double number) {
    int place = next();
    coroutine.values[place] = Coroutine.NUMBER;
    coroutine.numbers[place] = number;
  }

  /** One more result, a truth value. */
  public void give(boolean truth) {
    coroutine.values[next()] = truth;
  }

  /** One more result, a string that is finished now. */
  public void give(Text text) {
    give((Object) text.toLuaString());
  }

  private int next() {
    int place = first + count + given;
    if (place >= coroutine.values.length) {
      coroutine.room(place + 1);
    }
    given++;
    coroutine.top = place + 1;
    return place;
  }

  // ---- errors

  /** An error in these words, with the place of the script in front. */
  public LuaError error(String words) {
    return new LuaError(where(1) + words);
  }

  /** The same with words that a script has given. */
  public LuaError error(LuaString words) {
    return new LuaError(text(words.length() + 64L).add(where(1)).add(words).toLuaString());
  }

  /** {@code bad argument #2 to 'rep' (words)}: the name is the one by which it was called. */
  public LuaError badArgument(int index, String words) {
    return interpreter.badArgument(this, index, words);
  }

  /** {@code bad argument #2 to 'rep' (number expected, got nil)}. */
  public LuaError wrongType(int index, String expected) {
    return badArgument(
        index,
        expected + " expected, got " + (index > count ? "no value" : Values.type(value(index))));
  }

  /**
   * The place in the script, such as {@code user_script:3: }, or nothing where there is none.
   *
   * @param level 1 for whoever called this function, 2 for whoever called him
   */
  public String where(int level) {
    return interpreter.where(level, fromLua);
  }

  // ---- paying and making

  /**
   * Calls an argument with those behind it, and gives its results.
   *
   * @return how many there are
   */
  int forward(int index) {
    int slot = first + count + given;
    int arguments = Math.max(0, count - index);
    coroutine.room(slot + arguments + 1);
    if (index <= count) {
      coroutine.move(first + index - 1, slot, arguments + 1);
    } else {
      coroutine.values[slot] = null;
    }
    int results = interpreter.call(coroutine, slot, arguments, true);
    given += results;
    return results;
  }

  /** Calls an argument without any, and gives its results. */
  void forwardAlone(int index) {
    int slot = first + count + given;
    coroutine.room(slot + 1);
    coroutine.move(first + index - 1, slot, 1);
    given += interpreter.call(coroutine, slot, 0, true);
  }

  /** Resumes a coroutine with the arguments from one on, and gives what it answers. */
  void giveResumed(Coroutine on, int from) {
    int slot = first + count + given;
    int arguments = Math.max(0, count - from + 1);
    coroutine.room(slot + arguments);
    coroutine.move(first + from - 1, slot, arguments);
    given += interpreter.resume(on, slot, arguments);
  }

  /** Takes back all results. */
  void giveNothing() {
    given = 0;
    coroutine.top = first + count;
  }

  /** Pays for so many small pieces of work, before they are done. */
  public void steps(long number) {
    budget.steps(number);
  }

  /** Pays for copying or comparing so many bytes, before it is done. */
  public void stepsForBytes(long number) {
    budget.stepsForBytes(number);
  }

  /** Pays for memory that neither a table nor a {@link Text} pays for, before it is allocated. */
  public void bytes(long number) {
    budget.bytesOfLibrary(number);
  }

  /** What the script may still use. */
  public Budget budget() {
    return budget;
  }

  /** A new table with room for so many keys 1, 2, 3 … and so many others. */
  public LuaTable newTable(int arraySize, int otherKeys) {
    return new LuaTable(budget, arraySize, otherKeys);
  }

  /** A string to be written, with room for so many bytes at first. */
  public Text text(long capacity) {
    return new Text(budget, capacity);
  }

  // ---- the rest of the world

  /**
   * Calls a function, or a value with {@code __call}, and waits for it. A function can neither
   * yield from there nor recurse for ever: 200 such calls may lie within each other.
   *
   * @return its first result
   */
  public @Nullable Object invoke(@Nullable Object function, @Nullable Object... arguments) {
    return interpreter.invoke(function, arguments);
  }

  /** Like {@link #invoke}, with all results. */
  public @Nullable Object[] invokeForAll(@Nullable Object function, @Nullable Object... arguments) {
    return interpreter.invokeForAll(function, arguments);
  }

  /** {@code object[key]}, by {@code __index} where there is one. */
  public @Nullable Object index(@Nullable Object object, @Nullable Object key) {
    return interpreter.semantics().index(object, key);
  }

  /** Whether one value comes before another: by {@code <}, or by a function that says so. */
  public boolean isLess(@Nullable LuaFunction order, @Nullable Object one, @Nullable Object other) {
    if (order != null) {
      return interpreter.test(order, one, other);
    }
    if (one instanceof Double a && other instanceof Double b) {
      return a < b;
    }
    return interpreter.semantics().less(one, other, false);
  }

  /** What {@code tostring} answers, by {@code __tostring} where there is one. */
  public @Nullable Object show(@Nullable Object value) {
    return interpreter.show(value);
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

  /** The commands and the chance that this script was given. */
  public Host host() {
    return interpreter.host();
  }

  /** What a library keeps for the time of one call of a script; made when first asked for. */
  public <T> T state(Class<T> kind, Supplier<T> first) {
    return interpreter.state(kind, first);
  }

  Interpreter interpreter() {
    return interpreter;
  }

  Coroutine coroutine() {
    return coroutine;
  }

  int first() {
    return first;
  }
}
