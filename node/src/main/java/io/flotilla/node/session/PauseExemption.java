package io.flotilla.node.session;

import io.flotilla.statemachine.command.Command;

/** Identifies the logged commands that CLIENT PAUSE WRITE lets run. Thread-safe; must not block. */
@FunctionalInterface
public interface PauseExemption {
  /**
   * Whether this request is known to change no data. Its arity has been checked.
   *
   * @param recheck run later, on any thread, if the answer is still being computed
   */
  boolean exempts(Command command, byte[][] argv, Runnable recheck);
}
