package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.command.RedisVersion;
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
 * The Lua 5.1 environment of Redis scripts. Immutable, built once and shared by all shards of a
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
  /** The engine with all libraries that Redis provides to scripts, reporting Redis 7.2. */
  public static final LuaEngine REDIS =
      new LuaEngine(RedisLibrary.allRedisLibraries(RedisVersion.REDIS_7));

  private final Globals globals;

  /** Creates an engine with these libraries in addition to the standard ones. */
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
   * Compiles a script. The result may be cached and run by any invocation.
   *
   * @param source the chunk name used in error messages
   * @throws LuaError with Lua's error message
   */
  public FunctionCode compile(String source, byte[] text) {
    return Compiler.compile(source, text);
  }

  /** Starts a script invocation with the given budget and host. */
  public Interpreter start(Budget budget, Host host) {
    return globals.start(budget, host);
  }

  /** Returns globals that expose only this library, until {@link #exposeAllGlobals} is called. */
  public Globals restrictedTo(Library library) {
    return globals.restrictedTo(library);
  }

  /** Exposes the full global environment to the invocation from now on. */
  public void exposeAllGlobals(Interpreter interpreter) {
    globals.installIn(interpreter);
  }
}
