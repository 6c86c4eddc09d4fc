package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The globals that each call of a script begins with. The libraries' tables are shared by all
 * calls, and no script can change them; the table of globals itself is copied for each, since a
 * call has its own {@code KEYS} and {@code ARGV}.
 */
public final class Globals {
  /** Names of tables and functions up to here belong to what is shared. */
  private static final int SHARED_NAMES = 1 << 12;

  /** The global that holds a script's keys. */
  public static final LuaString KEYS = LuaString.constant("KEYS");

  /** The global that holds its other arguments. */
  public static final LuaString ARGV = LuaString.constant("ARGV");

  private static final LuaString ITSELF = LuaString.constant("_G");

  private final LuaTable prototype;
  private final LuaTable stringMetatable;
  private final int lastName;

  /** Builds the libraries' tables. */
  public Globals(List<Library> libraries) {
    Budget budget = Budget.unlimited();
    prototype = new LuaTable(budget);
    ControlLibrary.globals().addTo(prototype, budget);
    ControlLibrary.coroutines().addTo(prototype, budget);
    libraries.forEach(library -> library.addTo(prototype, budget));
    // A key that was removed keeps its place: without these, each call would lay its copy out anew.
    List<LuaString> ofEachCall = List.of(ITSELF, KEYS, ARGV);
    ofEachCall.forEach(name -> prototype.put(name, true));
    ofEachCall.forEach(name -> prototype.put(name, null));
    stringMetatable = new LuaTable(budget);
    stringMetatable.put(Metafields.INDEX, prototype.get(LuaString.constant("string")));
    stringMetatable.readOnly(true);
    LuaTable strict = new LuaTable(budget);
    strict.put(Metafields.INDEX, new LibraryFunction("__index", budget, Globals::refuseUnknown));
    prototype.metatable(strict.readOnly(true));
    lastName = lastName(budget);
  }

  private Globals(Globals all, Library only) {
    Budget budget = Budget.unlimited();
    budget.nameFrom(all.lastName);
    prototype = new LuaTable(budget);
    LuaTable strict = all.prototype.metatable();
    only.addTo(prototype, budget).metatable(strict);
    prototype.metatable(strict);
    stringMetatable = all.stringMetatable;
    lastName = lastName(budget);
  }

  private static int lastName(Budget budget) {
    int name = budget.nextName();
    if (name > SHARED_NAMES) {
      throw new IllegalStateException("there are more functions than names for them");
    }
    return name;
  }

  /**
   * Globals with this library alone, in which an unknown field is an error as an unknown global is.
   */
  public Globals only(Library library) {
    return new Globals(this, library);
  }

  /** Puts these in the place of the globals that a call has begun with. */
  public void showTo(Interpreter call) {
    call.globals().become(prototype);
    call.globals().put(ITSELF, call.globals());
  }

  private static void refuseUnknown(Call call) {
    @Nullable Object name = call.value(2);
    throw call.error("Script attempted to access nonexistent global variable '" + name + "'");
  }

  /** Begins a call. */
  public Interpreter start(Budget budget, Host host) {
    budget.nameFrom(SHARED_NAMES);
    LuaTable globals = prototype.copy(budget);
    globals.put(ITSELF, globals);
    globals.readOnly(true);
    return new Interpreter(budget, globals, stringMetatable, host);
  }
}
