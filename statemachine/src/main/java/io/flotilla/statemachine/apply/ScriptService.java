package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Scripts;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.scripting.functions.RegisteredFunction;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.functions.Shebang;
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
  /** How many bytes of text are hashed in one step. */
  private static final int HASHED_BYTES_PER_STEP = 4;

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
  public Reply keep(ReadContext context, byte[] text) {
    Script script = known(context, text);
    kept.use(script, compiled(context, script));
    return Reply.bulk(script.sha1());
  }

  private Script known(ReadContext context, byte[] text) {
    context.meter().work(text.length / HASHED_BYTES_PER_STEP);
    Script script = new Script(text);
    Script before = kept.find(script.sha1());
    return before == null ? script : before;
  }

  private Script.Compiled compiled(ReadContext context, Script script) {
    Script.Compiled cached = kept.cached(script);
    if (cached != null) {
      return cached;
    }
    context.meter().work((long) Compiler.STEPS_A_BYTE * script.text().length);
    if (isMetered(context)) {
      byte[] lua = Shebang.strip(script.text());
      if (kept.find(script.sha1()) == null && Compiler.isTooLong(lua)) {
        throw new CommandException("ERR " + Compiler.TEXT_TOO_LONG);
      }
      context.meter().scratch(Compiler.workingBytes(lua));
    }
    return script.compile();
  }

  private static boolean isMetered(ReadContext context) {
    return !context.isLogged() || context.featureLevel() >= FeatureLevel.ENTRY_BUDGET;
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
    return run(known(call.context(), text), call);
  }

  @Override
  public Reply runKept(byte[] sha1, Call call) {
    Script script = find(sha1);
    return script == null
        ? new Reply.Error("NOSCRIPT No matching script. Please use EVAL.")
        : run(script, call);
  }

  private Reply run(Script script, Call call) {
    Script.Compiled compiled = compiled(call.context(), script);
    if (call.mayWrite()) {
      kept.use(script, compiled);
    }
    return run(
        script.sha1(),
        compiled.flags(),
        call,
        (budget, host) -> {
          Interpreter lua = LuaEngine.OF_REDIS.start(budget, host);
          lua.globals().put(Globals.KEYS, RedisLibrary.table(budget, call.keys()));
          lua.globals().put(Globals.ARGV, RedisLibrary.table(budget, call.arguments()));
          @Nullable Object[] results = lua.run(lua.load(compiled.code()));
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
    boolean mayWrite = flags == null ? call.mayWrite() : mayWrite(flags, call);
    boolean mayAdd =
        !mayWrite
            || !execution.isOverLimit()
            || (flags != null && flags.contains(ScriptFlag.ALLOW_OOM));
    if (!mayAdd && flags != null) {
      return Meter.OUT_OF_MEMORY;
    }
    ScriptAccount account =
        isMetered(context) ? new MeteredScript(call) : new CommandPrices(execution, context);
    execution.scriptBegins();
    context.inScript(true);
    context.meter().beginScript();
    try {
      return program.run(
          account.budget(), new ScriptCalls(execution, context, account, mayWrite, mayAdd));
    } catch (LuaError error) {
      return failure(name, error);
    } catch (Overrun overrun) {
      return new Reply.Error(account.error(overrun) + " script: " + name);
    } finally {
      account.close();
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
