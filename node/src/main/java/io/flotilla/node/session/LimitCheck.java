package io.flotilla.node.session;

import io.flotilla.statemachine.command.CommandException;

/**
 * Checks a queued server command against the limits that Redis lacks. The command runs after its
 * transaction's log entry, which cannot be undone then, so the check comes before that entry.
 */
@FunctionalInterface
public interface LimitCheck {
  /**
   * Called on the connection's loop, in the order of the transaction.
   *
   * @throws CommandException which aborts the transaction if it is {@linkplain
   *     CommandException#isLimit a limit}; the command itself reports any other error when it runs
   */
  void check(Session session, ClientRequest queued, TransactionLimits transaction);
}
