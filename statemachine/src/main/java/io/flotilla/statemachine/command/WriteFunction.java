package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;

/**
 * Implementation of a command that may change the keyspace. It must be a pure function of the state
 * and its entry.
 */
@FunctionalInterface
public interface WriteFunction {
  /**
   * Executes the command and returns its reply. Must validate everything before changing anything.
   */
  Reply execute(WriteContext context, Arguments arguments);
}
