package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The initial global environment of a script invocation. Library tables are read-only and shared by
 * all invocations. The globals table itself is copied for each, because each has its own {@code
 * KEYS} and {@code ARGV}.
 */
public final class Globals {
  /** Object IDs up to this value are reserved for shared tables and functions. */
  private static final int SHARED_OBJECT_IDS = 1 << 12;

  /** The global that holds a script's keys. */
  public static final LuaString KEYS = LuaString.constant("KEYS");

  /** The global that holds a script's other arguments. */
  public static final LuaString ARGV = LuaString.constant("ARGV");

  private static final LuaString GLOBALS_NAME = LuaString.constant("_G");

  private final LuaTable prototype;
  private final LuaTable stringMetatable;
  private final int lastObjectId;

  /** Builds the library tables. */
  public Globals(List<Library> libraries) {
    Budget budget = Budget.unlimited();
    prototype = new LuaTable(budget);
    ControlLibrary.globals().addTo(prototype, budget);
    ControlLibrary.coroutines().addTo(prototype, budget);
    libraries.forEach(library -> library.addTo(prototype, budget));
    // A removed key keeps its node. Reserving these avoids a rehash of each invocation's copy.
    List<LuaString> perInvocationNames = List.of(GLOBALS_NAME, KEYS, ARGV);
    perInvocationNames.forEach(name -> prototype.put(name, true));
    perInvocationNames.forEach(name -> prototype.put(name, null));
    stringMetatable = new LuaTable(budget);
    stringMetatable.put(Metafields.INDEX, prototype.get(LuaString.constant("string")));
    stringMetatable.readOnly(true);
    LuaTable strict = new LuaTable(budget);
    strict.put(
        Metafields.INDEX, new LibraryFunction("__index", budget, Globals::rejectUnknownGlobal));
    prototype.metatable(strict.readOnly(true));
    lastObjectId = lastObjectId(budget);
  }

  private Globals(Globals all, Library library) {
    Budget budget = Budget.unlimited();
    budget.startObjectIdsAfter(all.lastObjectId);
    prototype = new LuaTable(budget);
    LuaTable strict = all.prototype.metatable();
    library.addTo(prototype, budget).metatable(strict);
    prototype.metatable(strict);
    stringMetatable = all.stringMetatable;
    lastObjectId = lastObjectId(budget);
  }

  private static int lastObjectId(Budget budget) {
    int id = budget.nextObjectId();
    if (id > SHARED_OBJECT_IDS) {
      throw new IllegalStateException("too many shared functions for the reserved object IDs");
    }
    return id;
  }

  /**
   * Returns globals with only this library. Reading an unknown field of it is an error, like
   * reading an unknown global.
   */
  public Globals restrictedTo(Library library) {
    return new Globals(this, library);
  }

  /** Replaces the globals of a running invocation with these. */
  public void installIn(Interpreter interpreter) {
    interpreter.globals().replaceWith(prototype);
    interpreter.globals().put(GLOBALS_NAME, interpreter.globals());
  }

  private static void rejectUnknownGlobal(Call call) {
    @Nullable Object name = call.value(2);
    throw call.error("Script attempted to access nonexistent global variable '" + name + "'");
  }

  /** Starts a script invocation. */
  public Interpreter start(Budget budget, Host host) {
    return start(budget, host, /* hasOwnName= */ true);
  }

  /** The same, with or without {@code _G}. */
  public Interpreter start(Budget budget, Host host, boolean hasOwnName) {
    budget.startObjectIdsAfter(SHARED_OBJECT_IDS);
    LuaTable globals = prototype.copy(budget);
    if (hasOwnName) {
      globals.put(GLOBALS_NAME, globals);
    }
    globals.readOnly(true);
    return new Interpreter(budget, globals, stringMetatable, host);
  }
}
