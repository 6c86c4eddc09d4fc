package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.scripting.functions.RegisteredFunction;
import io.flotilla.statemachine.scripting.functions.ScriptEnvironment;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.functions.Shebang;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Globals;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.BudgetExceeded;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Runs scripts as part of the command that calls them, identically on every replica.
 *
 * <pre>
 *   EVAL ─▶ {@link CommandExecutor} ─▶ here ─▶ the engine ─▶ redis.call ─▶ {@link ScriptCalls} ─▶ {@link CommandExecutor} ─▶ SET, HGETALL …
 * </pre>
 *
 * <p><b>Limits.</b> A script is aborted when it exhausts its steps or bytes, at the same point on
 * each replica. {@link UndoableItems} then reverts its writes. It cannot be killed externally,
 * since replicas would stop at different points.
 */
final class ScriptService implements ScriptRunner {
  /** Source bytes hashed per step. */
  private static final int HASHED_BYTES_PER_STEP = 4;

  private final CommandExecutor executor;
  private ScriptCache cache;
  private ShardLibraries libraries;
  private ReplicatedSettings settings;

  /** The environment of the last call, which is kept until the reported version changes. */
  private ScriptEnvironment environment = ScriptEnvironment.REDIS_7;

  ScriptService(CommandExecutor executor, ShardState state) {
    this.executor = executor;
    this.cache = state.scripts;
    this.libraries = state.libraries;
    this.settings = state.settings;
  }

  /** Switches to this state. */
  void rebind(ShardState state) {
    cache = state.scripts;
    libraries = state.libraries;
    settings = state.settings;
  }

  // ---------------------------------------------------------------- script cache

  @Override
  public Reply load(ReadContext context, byte[] text) {
    Script script = findOrCreate(context, text);
    context.databases().undoRecord().saveOnce(cache, cache::saveForUndo);
    cache.use(script, compiled(context, script));
    if (context.featureLevel() >= FeatureLevel.SHARED_SCRIPTS) {
      cache.markLoaded(script);
    }
    return Reply.bulk(script.sha1());
  }

  private Script findOrCreate(ReadContext context, byte[] text) {
    context.meter().work(text.length / HASHED_BYTES_PER_STEP);
    Script script = new Script(text);
    Script existing = cache.find(script.sha1());
    return existing == null ? script : existing;
  }

  private Script.Compiled compiled(ReadContext context, Script script) {
    Script.Compiled cached = cache.cached(script);
    if (cached != null) {
      return cached;
    }
    context.meter().work((long) Compiler.STEPS_PER_SOURCE_BYTE * script.text().length);
    if (isMetered(context)) {
      byte[] lua = Shebang.strip(script.text());
      if (cache.find(script.sha1()) == null && Compiler.isTooLong(lua)) {
        throw CommandException.ofLimit(new Reply.Error("ERR " + Compiler.TEXT_TOO_LONG));
      }
      context.meter().scratch(Compiler.workingBytes(lua));
    }
    return script.compile();
  }

  private static boolean isMetered(ReadContext context) {
    return !context.isLogged() || context.featureLevel() >= FeatureLevel.ENTRY_BUDGET;
  }

  @Override
  public byte @Nullable [] source(ReadContext context, byte[] sha1) {
    Script script = find(context, sha1);
    return script == null ? null : script.text();
  }

  private @Nullable Script find(ReadContext context, byte[] sha1) {
    String digest = Ascii.text(sha1).toLowerCase(Locale.ROOT);
    Script script = cache.find(digest);
    return script != null || context.isLogged() ? script : cache.local.find(digest);
  }

  @Override
  public void flush(ReadContext context) {
    context.databases().undoRecord().saveOnce(cache, cache::saveForUndo);
    cache.clear();
  }

  // ---------------------------------------------------------------- running

  @Override
  public Reply run(byte[] text, Call call) {
    return run(findOrCreate(call.context(), text), call);
  }

  @Override
  public Reply runCached(byte[] sha1, Call call) {
    Script script = find(call.context(), sha1);
    return script == null ? NO_SCRIPT : run(script, call);
  }

  private Reply run(Script script, Call call) {
    Script.Compiled compiled = compiled(call.context(), script);
    boolean cachesReads = call.context().featureLevel() >= FeatureLevel.SHARED_SCRIPTS;
    if (call.mayWrite() || (cachesReads && call.context().isLogged())) {
      cache.use(script, compiled);
    } else if (cachesReads && cache.find(script.sha1()) == null) {
      cache.local.use(script);
      executor.observer().localScriptUsed();
    }
    executor.observer().scriptStarted(script.sha1(), script.text());
    return run(
        script.sha1(),
        compiled.flags(),
        call,
        (budget, host) -> {
          Interpreter lua = environment(call).engine().start(budget, host);
          lua.globals().put(Globals.KEYS, RedisLibrary.table(budget, call.keys()));
          lua.globals().put(Globals.ARGV, RedisLibrary.table(budget, call.arguments()));
          @Nullable Object[] results = lua.run(lua.load(compiled.code()));
          return RedisLibrary.reply(lua, results.length == 0 ? null : results[0]);
        });
  }

  @Override
  public Reply runFunction(byte[] name, Call call) {
    LibrarySet.Found found =
        libraries
            .inTransaction
            .current(call.context().meter(), call.context().featureLevel())
            .function(name);
    if (found == null) {
      return new Reply.Error("ERR Function not found");
    }
    RegisteredFunction function = found.function();
    return run(
        function.name(),
        function.flags(),
        call,
        (budget, host) ->
            found
                .library()
                .call(function, environment(call), budget, host, call.keys(), call.arguments()));
  }

  private ScriptEnvironment environment(Call call) {
    environment = environment.reporting(settings.at(call.context().featureLevel()).redisVersion());
    return environment;
  }

  /** A script or function that is ready to run. */
  @FunctionalInterface
  private interface Program {
    Reply run(Budget budget, Host host);
  }

  /** Runs the program within its limits. The flags are null if a script declares none. */
  private Reply run(String name, @Nullable Set<ScriptFlag> flags, Call call, Program program) {
    ReadContext context = call.context();
    boolean mayWrite = flags == null ? call.mayWrite() : mayWrite(flags, call);
    boolean mayAdd =
        !mayWrite
            || !executor.isOverLimit()
            || (flags != null && flags.contains(ScriptFlag.ALLOW_OOM));
    if (!mayAdd && flags != null) {
      return Meter.OUT_OF_MEMORY;
    }
    ScriptBudget scriptBudget =
        isMetered(context) ? new MeteredScript(call) : new LegacyScriptCosts(executor, context);
    Scope scope = executor.scope();
    executor.scriptStarted();
    context.inScript(true);
    context.meter().beginScript();
    try {
      return program.run(
          scriptBudget.budget(), new ScriptCalls(executor, call, scriptBudget, mayWrite, mayAdd));
    } catch (LuaError error) {
      return failure(name, error);
    } catch (ScriptRedirection.ScriptAborted aborted) {
      return new Reply.Error(aborted.getMessage() + " script: " + name);
    } catch (BudgetExceeded overrun) {
      return new Reply.Error(scriptBudget.error(overrun) + " script: " + name);
    } finally {
      scriptBudget.close();
      context.meter().endScript();
      context.inScript(false);
      executor.scope(scope); // a SELECT ends with its script
    }
  }

  /** Whether a script with these flags may write. Throws if it may not run at all. */
  private static boolean mayWrite(Set<ScriptFlag> flags, Call call) {
    if (flags.contains(ScriptFlag.NO_CLUSTER) && !call.context().scope().allowsAnyKeys()) {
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
    String message = RedisLibrary.errorMessage(error);
    return new Reply.Error(
        error.source() == null
            ? message
            : message + " script: " + name + ", on @" + error.source() + ":" + error.line() + ".");
  }
}
