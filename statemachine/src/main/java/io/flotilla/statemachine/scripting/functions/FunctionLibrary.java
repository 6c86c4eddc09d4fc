package io.flotilla.statemachine.scripting.functions;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.interpreter.Globals;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.Overrun;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A library's text, compiled, and the functions that it registers. Immutable; any thread.
 *
 * <p><b>No Lua value outlives a call.</b> Redis runs a library's top level once and keeps its
 * closures, so a function can leave something in a local of the library for the next. Here a
 * replica that was restored from a snapshot, or one that has answered an FCALL_RO, would then
 * differ from the others. So each call runs the top level again. That reaches nothing but {@code
 * redis.register_function} and a few constants, as in Redis, and so always comes to the same.
 */
public final class FunctionLibrary {
  /**
   * Of the top level, which each call pays for again. Part of what replicas agree on, as is the
   * next.
   */
  private static final long MOST_STEPS = 1_000_000;

  private static final long MOST_BYTES = 16L << 20;

  /** All that a top level sees. */
  private static final Globals TOP_LEVEL =
      LuaEngine.OF_REDIS.only(
          RedisLibrary.withoutCommands().function("register_function", Registrations::register));

  private static final Host UNREACHABLE =
      new Host() {
        @Override
        public Reply call(byte[][] arguments) {
          throw new IllegalStateException("a library's top level has called a command");
        }

        @Override
        public Dice dice() {
          throw new IllegalStateException("a library's top level has thrown dice");
        }
      };

  private final ByteString text;
  private final String name;
  private final FunctionCode code;
  private final List<RegisteredFunction> functions;

  /**
   * Compiles a library and runs its top level.
   *
   * @throws CommandException in Redis's words if the text is no library
   */
  public FunctionLibrary(ByteString text) {
    byte[] bytes = text.toByteArray();
    this.text = text;
    this.name = Shebang.libraryName(bytes);
    this.code = compile(Shebang.strip(bytes));
    this.functions = register(code);
    if (functions.isEmpty()) {
      throw new CommandException("ERR No functions registered");
    }
  }

  private static FunctionCode compile(byte[] lua) {
    try {
      return LuaEngine.OF_REDIS.compile("user_function", lua);
    } catch (LuaError wrong) {
      throw new CommandException("ERR Error compiling function: " + wrong.getMessage());
    }
  }

  private static List<RegisteredFunction> register(FunctionCode code) {
    String failed = "ERR Error registering functions: ";
    Budget budget = new Budget(MOST_STEPS, MOST_BYTES);
    try {
      return Registrations.all(TOP_LEVEL.start(budget, UNREACHABLE), code);
    } catch (LuaError error) {
      throw new CommandException(failed + RedisLibrary.errorWords(error));
    } catch (Overrun overrun) {
      throw new CommandException(
          failed + "ERR " + (budget.stepsLeft() < 0 ? "FUNCTION LOAD timeout" : overrun.words()));
    }
  }

  /** As it was loaded. */
  public ByteString text() {
    return text;
  }

  /** The heap that its compiled code takes. */
  public long codeBytes() {
    return code.footprint();
  }

  /** By its first line. */
  public String name() {
    return name;
  }

  /** In the order in which it registers them. */
  public List<RegisteredFunction> functions() {
    return functions;
  }

  /**
   * Calls one of its functions.
   *
   * @throws LuaError if it fails
   * @throws Overrun if the budget is used up
   */
  public Reply call(
      RegisteredFunction function,
      Budget budget,
      Host host,
      List<byte[]> keys,
      List<byte[]> arguments) {
    Interpreter lua = TOP_LEVEL.start(budget, host);
    Object callback = Registrations.callback(lua, code, function);
    LuaEngine.OF_REDIS.showAll(lua);
    @Nullable Object[] results =
        lua.run(callback, RedisLibrary.table(budget, keys), RedisLibrary.table(budget, arguments));
    return RedisLibrary.reply(lua, results.length == 0 ? null : results[0]);
  }
}
