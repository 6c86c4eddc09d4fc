package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.Overrun;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Runs scripts by the engine alone, for tests: there are no commands. */
public final class Scripts {
  /** Enough for any test that is no runaway. */
  public static final long STEPS = 100_000_000;

  private static final long BYTES = 64L << 20;
  private static final LuaEngine ENGINE = new LuaEngine(List.of());

  private Scripts() {}

  /** What a script returns, as text with commas; or its error. */
  public static String run(String script) {
    return run(script, new Budget(STEPS, BYTES));
  }

  /** The same within a budget. */
  public static String run(String script, Budget budget) {
    return run(ENGINE, script, budget);
  }

  /** The same on an engine with other libraries. */
  static String run(LuaEngine engine, String script, Budget budget) {
    try {
      return text(results(engine, script, budget));
    } catch (LuaError error) {
      return "error: " + error.getMessage();
    } catch (Overrun overrun) {
      return "overrun: " + overrun.words();
    }
  }

  /** What a script returns within a budget. */
  public static @Nullable Object[] results(String script, Budget budget) {
    return results(ENGINE, script, budget);
  }

  private static @Nullable Object[] results(LuaEngine engine, String script, Budget budget) {
    Interpreter call = engine.start(budget, new NoCommands());
    return call.run(call.load(engine.compile("user_script", Ascii.bytes(script))));
  }

  private static String text(@Nullable Object[] results) {
    return Arrays.stream(results)
        .map(result -> Values.show(result).toString())
        .collect(Collectors.joining(", "));
  }

  /** A host with the same chance each time. */
  private static final class NoCommands implements Host {
    private final Dice dice = new Dice(1);

    @Override
    public Reply call(byte[][] arguments) {
      return Reply.error("ERR there are no commands here");
    }

    @Override
    public Dice dice() {
      return dice;
    }
  }
}
