package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A table of functions and values under a global name, such as {@code math}. The following explains
 * how to write one; {@code MathLibrary} is the smallest example.
 *
 * <pre>
 *   static Library library() {
 *     return Library.named("text")
 *         .value("limit", 10)
 *         .function("twice", TextLibrary::twice);
 *   }
 *
 *   private static void twice(Call call) {
 *     LuaString text = call.string(1);
 *     if (text.length() &gt; 1000) {
 *       throw call.badArgument(1, "too long");
 *     }
 *     LuaBuffer result = call.newBuffer(2L * text.length());
 *     result.add(text).add(text);
 *     call.push(result);
 *   }
 * </pre>
 *
 * <p><b>Sharing.</b> The table is built with the engine, is read-only for scripts, and is used
 * concurrently by all shards of the process, so functions must not keep state in fields. Use {@link
 * Call#state} for state that lasts for one script invocation, such as the {@code cjson} settings.
 * Nothing lasts from one invocation to the next.
 *
 * <p><b>Arguments</b> are numbered from 1, as in error messages. {@link Call#number}, {@link
 * Call#integer}, {@link Call#string}, {@link Call#table} and {@link Call#function} apply Lua's
 * coercions between numbers and strings and reject anything else with Lua's message; the
 * two-argument variants take a default for nil or absent arguments. {@link Call#value} returns the
 * raw value; {@link Values} maps Lua types to Java classes.
 *
 * <p><b>Results</b>, zero or more, are pushed in order with {@link Call#push}. Arguments remain
 * readable in between.
 *
 * <p><b>Errors.</b> {@code throw call.error("message")} prepends the script position, like {@code
 * luaL_error}; {@code throw call.badArgument(2, "message")} produces {@code bad argument #2 to
 * 'twice' (message)}, with the name by which the script called the function; {@code throw new
 * LuaError(value)} raises any value unchanged. No other exception may escape a function: it would
 * stop the replica. In particular, recursion must not be as deep as its input: limit it and
 * document the limit.
 *
 * <p><b>Charging.</b> Constant work is free. For anything else, call {@link Call#chargeSteps}
 * first: one step per element, per {@value Budget#BYTES_PER_STEP} bytes copied or compared, or per
 * roughly ten nanoseconds of other work. Charge memory before allocating it: {@link Call#newTable},
 * {@link LuaTable#put} and {@link LuaBuffer} do so automatically; use {@link Call#chargeBytes} for
 * the rest. Never catch {@link io.flotilla.statemachine.scripting.values.BudgetExceeded} or {@code
 * Error}.
 *
 * <p><b>Tables</b> are accessed raw, without metamethods ({@code get}, {@code put}). {@code for
 * (int i = table.next(-1); i >= 0; i = table.next(i))} iterates in {@code pairs} order, with {@code
 * keyAt} and {@code valueAt}. Call {@link Call#checkWritable} before writing to a table passed by
 * the script.
 *
 * <p><b>Determinism.</b> No clock, no randomness except {@link Host#random}, no Java hash iteration
 * order, no {@code Math.sin}; {@code PurityTest} enforces this. Pass each NaN that is computed or
 * decoded through {@code Nans}, and never write its raw bits.
 */
public final class Library {
  private final String name;
  private final Map<String, Object> contents = new LinkedHashMap<>();

  private Library(String name) {
    this.name = name;
  }

  /** Creates a library whose table is stored in this global. */
  public static Library named(String global) {
    return new Library(global);
  }

  /** Creates a library whose functions are globals themselves. */
  public static Library ofGlobals() {
    return new Library("");
  }

  /** Adds a function. */
  public Library function(String label, LibraryFunction.Body body) {
    contents.put(label, body);
    return this;
  }

  /** Adds a number. */
  public Library value(String label, double number) {
    return value(label, Values.box(number));
  }

  /** Adds any immutable Lua value. */
  public Library value(String label, Object value) {
    contents.put(label, value);
    return this;
  }

  /** Installs the library in the globals and returns the table that holds its contents. */
  LuaTable addTo(LuaTable globals, Budget budget) {
    LuaTable table = name.isEmpty() ? globals : new LuaTable(budget);
    contents.forEach((label, content) ->
        table.put(
            LuaString.constant(label),
            content instanceof LibraryFunction.Body body
                ? new LibraryFunction(label, budget, body)
                : content));
    if (table != globals) {
      globals.put(LuaString.constant(name), table.readOnly(true));
    }
    return table;
  }
}
