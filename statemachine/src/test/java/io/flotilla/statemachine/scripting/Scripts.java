package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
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

/** Test helper that runs scripts on the engine alone, without a keyspace. */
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

  /** Like {@link #run(String, Budget)}, with Redis's libraries at this feature level. */
  static String run(String script, Budget budget, int featureLevel) {
    return run(LuaEngine.REDIS, script, budget, featureLevel);
  }

  /** Like {@link #run(String, Budget)}, on the given engine. */
  static String run(LuaEngine engine, String script, Budget budget) {
    return run(engine, script, budget, FeatureLevel.NEWEST);
  }

  private static String run(LuaEngine engine, String script, Budget budget, int featureLevel) {
    try {
      return text(results(engine, script, budget, featureLevel));
    } catch (LuaError error) {
      return "error: " + error.getMessage();
    } catch (BudgetExceeded overrun) {
      return "overrun: " + overrun.message();
    }
  }

  /** Runs a script with the given budget and returns its results. */
  public static @Nullable Object[] results(String script, Budget budget) {
    return results(ENGINE, script, budget, FeatureLevel.NEWEST);
  }

  private static @Nullable Object[] results(
      LuaEngine engine, String script, Budget budget, int featureLevel) {
    Interpreter interpreter = engine.start(budget, new EchoHost(featureLevel));
    return interpreter.run(interpreter.load(engine.compile("user_script", Ascii.bytes(script))));
  }

  private static String text(@Nullable Object[] results) {
    return Arrays.stream(results)
        .map(result -> Values.tostring(result).toString())
        .collect(Collectors.joining(", "));
  }

  /** A host whose only command is ECHO, with a fixed PRNG seed. */
  private static final class EchoHost implements Host {
    private final DeterministicRandom random = new DeterministicRandom(1);
    private final int featureLevel;

    EchoHost(int featureLevel) {
      this.featureLevel = featureLevel;
    }

    @Override
    public int featureLevel() {
      return featureLevel;
    }

    @Override
    public Reply call(byte[][] arguments) {
      return arguments.length == 2 && Ascii.equalsIgnoreCase(arguments[0], "ECHO")
          ? Reply.bulk(arguments[1])
          : Reply.error("ERR there are no commands here");
    }

    @Override
    public DeterministicRandom random() {
      return random;
    }
  }
}
