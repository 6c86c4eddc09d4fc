package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.BudgetExceeded;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Limits of one script call. Charges the script's commands and messages against them. */
sealed interface ScriptBudget permits MeteredScript, LegacyScriptCosts {
  /** The budget that the interpreter charges. */
  Budget budget();

  /** The cost of calling a command, whether or not it runs. */
  int callSteps();

  /**
   * Runs a command and charges it.
   *
   * @throws BudgetExceeded if the script must be aborted
   */
  Reply runAndCharge(Command command, byte[][] argv, Supplier<Reply> run);

  /**
   * Charges a published message, which stays in memory until its item has ended.
   *
   * @return the error if it may not be published, otherwise null
   * @throws BudgetExceeded if the script must be aborted
   */
  @Nullable Reply chargeMessage(long bytes);

  /** Returns the client's error for an overrun, including the error code. */
  String error(BudgetExceeded overrun);

  /** Called when the script ends, normally or not. */
  default void close() {}
}
