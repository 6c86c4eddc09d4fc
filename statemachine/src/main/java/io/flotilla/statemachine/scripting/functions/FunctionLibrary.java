package io.flotilla.statemachine.scripting.functions;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.ListingNames;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.BudgetExceeded;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A compiled function library and the functions that it registers. Immutable and thread-safe.
 *
 * <p><b>No Lua value outlives an invocation.</b> Redis runs a library's top level once and keeps
 * its closures, so a function can pass state to the next call through a local of the library. Here
 * that would make a replica diverge after it was restored from a snapshot or served an FCALL_RO.
 * Each invocation therefore reruns the top level. As in Redis, the top level can access only {@code
 * redis.register_function} and a few constants, so its outcome depends only on the reported Redis
 * version. Loading always reports 7.2.4, so that a stored library stays valid and keeps its list of
 * functions when the reported version changes.
 */
public final class FunctionLibrary {
  /**
   * Step limit of the top level, which each invocation is charged for again. Must be equal on all
   * replicas, like the memory limit below.
   */
  public static final long MAX_STEPS = 1_000_000;

  private static final long MAX_BYTES = 16L << 20;

  /** The objects of a library or a registered function, with its entries in a set. */
  private static final int ENTRY_BYTES = 320;

  private static final Host UNREACHABLE =
      new Host() {
        @Override
        public Reply call(byte[][] arguments) {
          throw new IllegalStateException("the top level of a function library called a command");
        }

        @Override
        public DeterministicRandom random() {
          throw new IllegalStateException("the top level of a function library used the PRNG");
        }
      };

  private final ByteString text;
  private final String name;
  private final FunctionCode code;
  private final boolean namesListing;
  private final List<RegisteredFunction> functions;

  /**
   * Compiles a library and runs its top level.
   *
   * @throws CommandException with Redis's message if the source is not a valid library
   */
  public FunctionLibrary(ByteString text) {
    byte[] bytes = text.toByteArray();
    this.text = text;
    this.namesListing = ListingNames.occurIn(bytes);
    this.name = Shebang.libraryName(bytes);
    this.code = compile(Shebang.strip(bytes));
    this.functions = register(code, /* hasGlobalsName= */ true);
    if (functions.isEmpty()) {
      throw new CommandException("ERR No functions registered");
    }
  }

  private static FunctionCode compile(byte[] lua) {
    try {
      return LuaEngine.REDIS.compile("user_function", lua);
    } catch (LuaError error) {
      throw new CommandException("ERR Error compiling function: " + error.getMessage());
    }
  }

  /**
   * Throws Redis's error if the top level uses {@code _G}, which only a stored library may. A Redis
   * replica could load neither this library nor any later change of another.
   */
  public void requirePortable(int featureLevel) {
    if (featureLevel >= FeatureLevel.PORTABLE_LIBRARIES) {
      var unused = register(code, /* hasGlobalsName= */ false);
    }
  }

  private static List<RegisteredFunction> register(FunctionCode code, boolean hasGlobalsName) {
    String errorPrefix = "ERR Error registering functions: ";
    Budget budget = new Budget(MAX_STEPS, MAX_BYTES);
    try {
      return FunctionRegistrations.all(
          ScriptEnvironment.REDIS_7.libraryTopLevel().start(budget, UNREACHABLE, hasGlobalsName),
          code);
    } catch (LuaError error) {
      throw new CommandException(errorPrefix + RedisLibrary.errorMessage(error));
    } catch (BudgetExceeded overrun) {
      throw budget.stepsLeft() < 0
          ? new CommandException(errorPrefix + "ERR FUNCTION LOAD timeout")
          : CommandException.ofLimit(errorPrefix + "ERR " + overrun.message());
    }
  }

  /** The source code, as loaded. */
  public ByteString text() {
    return text;
  }

  /** See {@link ListingNames#occurIn}. */
  public boolean namesListing() {
    return namesListing;
  }

  /** The heap size of the compiled code. */
  public long codeBytes() {
    return code.footprint();
  }

  /** An upper bound on its heap as part of one set, without the source. */
  long heapBytes() {
    long bytes = ENTRY_BYTES + name.length() + codeBytes();
    for (RegisteredFunction function : functions) {
      String description = function.description();
      bytes += ENTRY_BYTES + 2L * function.name().length();
      bytes += description == null ? 0 : description.length();
    }
    return bytes;
  }

  /** The library name from the shebang. */
  public String name() {
    return name;
  }

  /** The functions in registration order. */
  public List<RegisteredFunction> functions() {
    return functions;
  }

  /**
   * Calls one of the library's functions.
   *
   * @throws LuaError if the function fails
   * @throws BudgetExceeded if the budget is exhausted
   */
  public Reply call(
      RegisteredFunction function,
      ScriptEnvironment environment,
      Budget budget,
      Host host,
      List<byte[]> keys,
      List<byte[]> arguments) {
    Interpreter lua = environment.libraryTopLevel().start(budget, host);
    Object callback = FunctionRegistrations.callback(lua, code, function);
    if (callback == null) {
      return new Reply.Error(
          "ERR the library does not register this function under the reported Redis version;"
              + " register it unconditionally and check the version inside it");
    }
    environment.engine().exposeAllGlobals(lua);
    @Nullable Object[] results =
        lua.run(callback, RedisLibrary.table(budget, keys), RedisLibrary.table(budget, arguments));
    return RedisLibrary.reply(lua, results.length == 0 ? null : results[0]);
  }
}
