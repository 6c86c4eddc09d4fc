package io.flotilla.node.session;

import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.Function;

/**
 * Keeps the cost of one command's glob matching on an event loop linear in the names that it
 * examines. An unlimited match costs the product of both lengths, and would delay the loop's
 * heartbeats.
 */
public final class GlobMatchBudget {
  /** About 20 ms. */
  private static final long BASE_STEPS = 2_000_000;

  private static final long STEPS_PER_MATCH = 256;
  private static final long STEPS_PER_BYTE = 2;

  private long stepsLeft = BASE_STEPS;

  private GlobMatchBudget() {}

  /** A budget for matching this name against many patterns, by {@link #matchesAgain}. */
  public GlobMatchBudget(byte[] name) {
    stepsLeft += STEPS_PER_BYTE * name.length;
  }

  /** Runs a command under a new budget; returns an error reply if the budget runs out. */
  public static Reply run(Function<GlobMatchBudget, Reply> command) {
    try {
      return command.apply(new GlobMatchBudget());
    } catch (CommandException tooCostly) {
      return tooCostly.reply();
    }
  }

  /**
   * Matches one of many names against a pattern.
   *
   * @throws CommandException if the budget is used up
   */
  public boolean matches(Glob pattern, byte[] name) {
    stepsLeft += STEPS_PER_MATCH + STEPS_PER_BYTE * name.length;
    return pattern.matches(name, steps -> charge(steps, 0));
  }

  /**
   * Matches a name against one of many patterns. Each may use half of the remaining budget, so that
   * a costly one does not starve the others.
   *
   * @throws CommandException if the pattern needs more
   */
  public boolean matchesAgain(Glob pattern, byte[] name) {
    long reserved = stepsLeft / 2;
    stepsLeft += STEPS_PER_MATCH;
    return pattern.matches(name, steps -> charge(steps, reserved));
  }

  private void charge(long steps, long reserved) {
    stepsLeft -= steps;
    if (stepsLeft < reserved) {
      stepsLeft = reserved;
      throw new CommandException("ERR the pattern takes too long to match; use a simpler pattern");
    }
  }
}
