package io.flotilla.node.session;

import java.util.function.Predicate;

/**
 * What CLIENT LIST or KILL can choose clients by, beside its own filters: a word and a value behind
 * it.
 */
@FunctionalInterface
public interface ClientFilter {
  /**
   * Whom the value chooses.
   *
   * @throws io.flotilla.statemachine.command.CommandException in Redis's words, if the value is
   *     none
   */
  Predicate<Session> choose(byte[] value);
}
