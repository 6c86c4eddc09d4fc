package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;

/**
 * Implementation of a read command. Its context cannot write, so a write command registered as a
 * read does not compile.
 */
@FunctionalInterface
public interface ReadFunction {
  /** Executes the command and returns its reply. */
  Reply execute(ReadContext context, Arguments arguments);
}
