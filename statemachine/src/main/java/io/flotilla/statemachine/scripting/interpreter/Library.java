package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A table of functions and values under a global name, such as {@code math}. This is how to write
 * one; {@code MathLibrary} is the smallest example.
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
 *     Text result = call.text(2L * text.length());
 *     result.add(text).add(text);
 *     call.give(result);
 *   }
 * </pre>
 *
 * <p><b>Built once, shared by all.</b> The table is made when the engine is, is read-only for
 * scripts, and is used by all shards of the process at the same time. So a function keeps nothing
 * in fields. What must last from one function to the next within a call of a script, like the
 * settings of {@code cjson}, is {@link Call#state}; from one call of a script to the next, nothing
 * lasts.
 *
 * <p><b>Arguments</b> count from 1, as in error messages. {@link Call#number}, {@link
 * Call#integer}, {@link Call#string}, {@link Call#table} and {@link Call#function} take what Lua's
 * own functions would take (a number where text is wanted, text that spells a number) and refuse
 * all else in Lua's words; with a second argument they have a default for nil and for nothing.
 * {@link Call#value} is the value itself; which Java class is which Lua type stands in {@link
 * Values}.
 *
 * <p><b>Results</b> are given in order, none, one or many: {@link Call#give}. Arguments may still
 * be read in between.
 *
 * <p><b>Errors.</b> {@code throw call.error("words")} puts the place of the script in front, as
 * {@code luaL_error} does; {@code throw call.badArgument(2, "words")} makes {@code bad argument #2
 * to 'twice' (words)}, with the name by which the script called the function; {@code throw new
 * LuaError(value)} raises any value as it is. No other exception may leave a function: it would
 * stop the replica. In particular nothing may recurse as deep as its input does: bound it, and say
 * so.
 *
 * <p><b>Paying.</b> A constant amount of work is free. For all else {@link Call#steps} comes first:
 * one for each element, or for each {@value Budget#BYTES_A_STEP} bytes that are copied or compared,
 * or for some ten nanoseconds of anything else. Memory is paid before it is allocated: {@link
 * Call#newTable}, {@link LuaTable#put} and {@link Text} do so by themselves, {@link Call#bytes} is
 * for the rest. Never catch {@code Overrun}, nor {@code Error}.
 *
 * <p><b>Tables</b> are read and written without metatables ({@code get}, {@code put}). {@code for
 * (int at = table.next(-1); at >= 0; at = table.next(at))} walks through one in the order of {@code
 * pairs}, with {@code keyAt} and {@code valueAt}. Before a function writes to a table that the
 * script gave it, it asks {@link Call#changeable}.
 *
 * <p><b>Equal on all replicas.</b> No clock, no chance but {@link Host#dice}, no order of a hash
 * table of Java's, no {@code Math.sin}; {@code PurityTest} looks. A number that is none has no
 * sign: write its bits by {@code Double.doubleToLongBits}, never by the raw one.
 */
public final class Library {
  private final String name;
  private final Map<String, Object> contents = new LinkedHashMap<>();

  private Library(String name) {
    this.name = name;
  }

  /** A library whose table is this global. */
  public static Library named(String global) {
    return new Library(global);
  }

  /** A library whose functions are globals themselves. */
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

  /** Adds any Lua value that never changes. */
  public Library value(String label, Object value) {
    contents.put(label, value);
    return this;
  }

  /** Puts what it has into the globals; answers the table in which it stands. */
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
