package io.flotilla.search.request;

import io.flotilla.search.common.Budget;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * The time and memory that a request may use on one node.
 *
 * @param reserve receives each change of the held bytes, and throws if they are too many. The
 *     caller releases what remains when the request ends.
 */
public record RequestLimits(LongSupplier nanoTime, long deadlineNanos, LongConsumer reserve) {
  /** Redis's error for a request that reaches its deadline. */
  public static final Reply.Error TIMEOUT = new Reply.Error("Timeout limit was reached");

  Budget newBudget() {
    return new Budget(
        steps -> {
          if (nanoTime.getAsLong() - deadlineNanos >= 0) {
            throw new CommandException(TIMEOUT);
          }
        },
        reserve);
  }
}
