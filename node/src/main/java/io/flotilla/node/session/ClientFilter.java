package io.flotilla.node.session;

import java.util.function.Predicate;

/** An additional filter for CLIENT LIST or CLIENT KILL: a keyword followed by a value. */
@FunctionalInterface
public interface ClientFilter {
  /**
   * Returns a predicate for the clients that match the value.
   *
   * @throws io.flotilla.statemachine.command.CommandException with Redis's error text if the value
   *     is invalid
   */
  Predicate<Session> choose(byte[] value);
}
