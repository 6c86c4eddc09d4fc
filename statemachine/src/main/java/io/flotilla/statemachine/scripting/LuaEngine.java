package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.interpreter.Globals;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.libraries.BaseLibrary;
import io.flotilla.statemachine.scripting.libraries.MathLibrary;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.libraries.StringLibrary;
import io.flotilla.statemachine.scripting.libraries.TableLibrary;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.ArrayList;
import java.util.List;

/**
 * Lua 5.1 as Redis's scripts know it. It is built once, never changes, and serves all shards of a
 * process.
 *
 * <pre>
 *   FunctionCode script = engine.compile("user_script", text);
 *   Interpreter call = engine.start(new Budget(steps, bytes), host);
 *   call.globals().put(…);                       // KEYS and ARGV
 *   Object[] results = call.run(call.load(script));
 * </pre>
 */
public final class LuaEngine {
  /** With all libraries that Redis gives its scripts. */
  public static final LuaEngine OF_REDIS = new LuaEngine(RedisLibrary.withItsKin());

  private final Globals globals;

  /** An engine with these libraries beside Lua's own. */
  public LuaEngine(List<Library> libraries) {
    List<Library> all = new ArrayList<>();
    all.add(BaseLibrary.library());
    all.add(StringLibrary.library());
    all.add(TableLibrary.library());
    all.add(MathLibrary.library());
    all.addAll(libraries);
    globals = new Globals(all);
  }

  /**
   * Compiles a script. The code may be kept, and run by any call.
   *
   * @param source its name in errors
   * @throws LuaError in Lua's words
   */
  public FunctionCode compile(String source, byte[] text) {
    return Compiler.compile(source, text);
  }

  /** Begins a call of a script, with all that it may use and reach. */
  public Interpreter start(Budget budget, Host host) {
    return globals.start(budget, host);
  }

  /** Globals for calls that see nothing but this library, until {@link #showAll}. */
  public Globals only(Library library) {
    return globals.only(library);
  }

  /** From now on the call sees what any script sees. */
  public void showAll(Interpreter call) {
    globals.showTo(call);
  }
}
