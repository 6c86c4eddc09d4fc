package io.flotilla.statemachine.scripting.functions;

import io.flotilla.statemachine.command.RedisVersion;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.interpreter.Globals;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;

/**
 * The globals of scripts and functions for one reported Redis version. Immutable and thread-safe.
 * Compiled code runs in any environment.
 */
public final class ScriptEnvironment {
  /** The environment below feature level 3, and the one in which libraries are loaded. */
  public static final ScriptEnvironment REDIS_7 =
      new ScriptEnvironment(RedisVersion.REDIS_7, LuaEngine.REDIS);

  private static final ScriptEnvironment REDIS_8 = create(RedisVersion.REDIS_8);

  private final RedisVersion version;
  private final LuaEngine engine;
  private final Globals libraryTopLevel;

  private ScriptEnvironment(RedisVersion version, LuaEngine engine) {
    this.version = version;
    this.engine = engine;
    this.libraryTopLevel =
        engine.restrictedTo(
            RedisLibrary.withoutCommands(version)
                .function("register_function", FunctionRegistrations::register));
  }

  private static ScriptEnvironment create(RedisVersion version) {
    return new ScriptEnvironment(version, new LuaEngine(RedisLibrary.allRedisLibraries(version)));
  }

  /** Returns an environment that reports this version: this one if it already does. */
  public ScriptEnvironment reporting(RedisVersion wanted) {
    if (wanted.equals(version)) {
      return this;
    }
    return wanted.equals(RedisVersion.REDIS_8) ? REDIS_8 : create(wanted);
  }

  /** The engine with all libraries. */
  public LuaEngine engine() {
    return engine;
  }

  /** The globals visible to a library's top level. */
  Globals libraryTopLevel() {
    return libraryTopLevel;
  }
}
