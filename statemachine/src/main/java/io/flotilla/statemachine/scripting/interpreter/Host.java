package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.reply.Reply;

/** All that a script can reach outside of itself, for one call. */
public interface Host {
  /** Runs a Redis command, with the same checks as one from a client. */
  Reply call(byte[][] arguments);

  /** Whether the caller's rights allow a command, as a boolean; an error for what is none. */
  default Reply mayCall(byte[][] arguments) {
    return new Reply.Bool(false);
  }

  /** Chance that every replica throws alike. */
  Dice dice();
}
