package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.BudgetExceeded;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Test helper that runs scripts on the engine alone, without Redis commands. */
public final class Scripts {
  /** Enough for any test that is not a runaway script. */
  public static final long STEPS = 100_000_000;

  private static final long BYTES = 64L << 20;
  private static final LuaEngine ENGINE = new LuaEngine(List.of());

  private Scripts() {}

  /** Returns the script's results as comma-separated text, or its error. */
  public static String run(String script) {
    return run(script, new Budget(STEPS, BYTES));
  }

  /** Like {@link #run(String)}, with the given budget. */
  public static String run(String script, Budget budget) {
    return run(ENGINE, script, budget);
  }

  /** Like {@link #run(String, Budget)}, on the given engine. */
  static String run(LuaEngine engine, String script, Budget budget) {
    try {
      return text(results(engine, script, budget));
    } catch (LuaError error) {
      return "error: " + error.getMessage();
    } catch (BudgetExceeded overrun) {
      return "overrun: " + overrun.message();
    }
  }

  /** Runs a script with the given budget and returns its results. */
  public static @Nullable Object[] results(String script, Budget budget) {
    return results(ENGINE, script, budget);
  }

  private static @Nullable Object[] results(LuaEngine engine, String script, Budget budget) {
    Interpreter interpreter = engine.start(budget, new NoCommands());
    return interpreter.run(interpreter.load(engine.compile("user_script", Ascii.bytes(script))));
  }

  private static String text(@Nullable Object[] results) {
    return Arrays.stream(results)
        .map(result -> Values.tostring(result).toString())
        .collect(Collectors.joining(", "));
  }

  /** A host without commands and with a fixed PRNG seed. */
  private static final class NoCommands implements Host {
    private final DeterministicRandom random = new DeterministicRandom(1);

    @Override
    public Reply call(byte[][] arguments) {
      return Reply.error("ERR there are no commands here");
    }

    @Override
    public DeterministicRandom random() {
      return random;
    }
  }
}
