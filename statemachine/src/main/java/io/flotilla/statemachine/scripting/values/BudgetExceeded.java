package io.flotilla.statemachine.scripting.values;

/**
 * Aborts a script that has exhausted its {@link Budget}. It is an {@code Error}, and no library
 * catches it: {@code pcall} and {@code coroutine.resume} catch only {@link LuaError}, so a runaway
 * script stops at the same step on every replica.
 */
public final class BudgetExceeded extends Error {
  private static final long serialVersionUID = 1;

  /** Creates an overrun with a message for the client. */
  public BudgetExceeded(String message) {
    super(message, null, false, false);
  }

  /** The message for the client, which names the exhausted resource. */
  public String message() {
    return String.valueOf(getMessage());
  }
}
