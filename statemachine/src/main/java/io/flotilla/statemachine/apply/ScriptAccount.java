package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.Overrun;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The limits of one call of a script, and how its commands and messages are charged to them. */
sealed interface ScriptAccount permits MeteredScript, CommandPrices {
  /** What the interpreter draws on. */
  Budget budget();

  /** The price of calling a command, whether or not it runs. */
  int callSteps();

  /**
   * Runs a command and charges it.
   *
   * @throws Overrun if the script must end
   */
  Reply paying(Command command, byte[][] argv, Supplier<Reply> run);

  /**
   * Charges a message, which waits in memory until its item has ended.
   *
   * @return the error if it may not be published, else null
   * @throws Overrun if the script must end
   */
  @Nullable Reply payForMessage(long bytes);

  /** The client's error for an overrun, with its error code. */
  String error(Overrun overrun);

  /** The script has ended, in whatever way. */
  default void close() {}
}
