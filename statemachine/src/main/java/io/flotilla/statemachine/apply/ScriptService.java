package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Scripts;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.scripting.functions.RegisteredFunction;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Globals;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.Overrun;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Runs scripts within the command that calls them, on every replica alike.
 *
 * <pre>
 *   EVAL ─▶ {@link Execution} ─▶ here ─▶ the engine ─▶ redis.call ─▶ {@link ScriptCalls} ─▶ {@link Execution} ─▶ SET, HGETALL …
 * </pre>
 *
 * <p><b>Limits.</b> A script ends when it has used up its steps or its bytes, at the same point on
 * each replica; what it has written until then stays, as after any error in a script. There is no
 * way to end it from outside, since replicas would stop at different points.
 */
final class ScriptService implements Scripts {
  /**
   * About a second of common work on a slow machine. Part of what replicas agree on, as is the
   * next.
   */
  private static final long MOST_STEPS = 20_000_000;

  private static final long MOST_BYTES = 64L << 20;

  private final Execution execution;
  private KeptScripts kept;
  private ShardLibraries libraries;

  ScriptService(Execution execution, ShardState state) {
    this.execution = execution;
    this.kept = state.scripts;
    this.libraries = state.libraries;
  }

  /** Goes on with this state. */
  void renew(ShardState state) {
    kept = state.scripts;
    libraries = state.libraries;
  }

  // ---------------------------------------------------------------- texts

  @Override
  public Reply keep(byte[] text) {
    Script script = known(text);
    FunctionCode unused = script.code();
    kept.use(script);
    return Reply.bulk(script.sha1());
  }

  private Script known(byte[] text) {
    Script script = new Script(text);
    Script before = kept.find(script.sha1());
    return before == null ? script : before;
  }

  @Override
  public boolean isKept(byte[] sha1) {
    return find(sha1) != null;
  }

  private @Nullable Script find(byte[] sha1) {
    return kept.find(Ascii.text(sha1).toLowerCase(Locale.ROOT));
  }

  @Override
  public void forget() {
    kept.clear();
  }

  // ---------------------------------------------------------------- running

  @Override
  public Reply run(byte[] text, Call call) {
    return run(known(text), call);
  }

  @Override
  public Reply runKept(byte[] sha1, Call call) {
    Script script = find(sha1);
    return script == null
        ? new Reply.Error("NOSCRIPT No matching script. Please use EVAL.")
        : run(script, call);
  }

  private Reply run(Script script, Call call) {
    FunctionCode code = script.code();
    if (call.mayWrite()) {
      kept.use(script);
    }
    return run(
        script.sha1(),
        script.flags(),
        call,
        (budget, host) -> {
          Interpreter lua = LuaEngine.OF_REDIS.start(budget, host);
          lua.globals().put(Globals.KEYS, RedisLibrary.table(budget, call.keys()));
          lua.globals().put(Globals.ARGV, RedisLibrary.table(budget, call.arguments()));
          @Nullable Object[] results = lua.run(lua.load(code));
          return RedisLibrary.reply(lua, results.length == 0 ? null : results[0]);
        });
  }

  @Override
  public Reply runFunction(byte[] name, Call call) {
    LibrarySet.Found found = libraries.set().function(name);
    if (found == null) {
      return new Reply.Error("ERR Function not found");
    }
    RegisteredFunction function = found.function();
    return run(
        function.name(),
        function.flags(),
        call,
        (budget, host) ->
            found.library().call(function, budget, host, call.keys(), call.arguments()));
  }

  /** A script or a function, ready to be run. */
  @FunctionalInterface
  private interface Program {
    Reply run(Budget budget, Host host);
  }

  /** Runs it within the limits; the flags are null where a script declares nothing. */
  private Reply run(String name, @Nullable Set<ScriptFlag> flags, Call call, Program program) {
    ReadContext context = call.context();
    Budget budget = new Budget(MOST_STEPS, MOST_BYTES);
    boolean mayWrite = flags == null ? call.mayWrite() : mayWrite(flags, call);
    boolean mayAdd =
        !mayWrite
            || !execution.isOverLimit()
            || (flags != null && flags.contains(ScriptFlag.ALLOW_OOM));
    if (!mayAdd && flags != null) {
      return Meter.OUT_OF_MEMORY;
    }
    execution.scriptBegins();
    context.inScript(true);
    context.meter().beginScript();
    try {
      return program.run(budget, new ScriptCalls(execution, context, budget, mayWrite, mayAdd));
    } catch (LuaError error) {
      return failure(name, error);
    } catch (Overrun overrun) {
      return new Reply.Error("ERR " + overrun.words() + " script: " + name);
    } finally {
      context.meter().endScript();
      context.inScript(false);
    }
  }

  /** Whether what has these flags may write; throws if it may not run at all. */
  private static boolean mayWrite(Set<ScriptFlag> flags, Call call) {
    if (flags.contains(ScriptFlag.NO_CLUSTER)) {
      throw new CommandException("ERR Can not run script on cluster, 'no-cluster' flag is set.");
    }
    boolean writes = !flags.contains(ScriptFlag.NO_WRITES);
    if (writes && !call.mayWrite()) {
      throw new CommandException(
          "ERR Can not execute a script with write flag using *_ro command.");
    }
    return writes;
  }

  private static Reply failure(String name, LuaError error) {
    String words = RedisLibrary.errorWords(error);
    return new Reply.Error(
        error.source() == null
            ? words
            : words + " script: " + name + ", on @" + error.source() + ":" + error.line() + ".");
  }
}
