package io.flotilla.statemachine.blocking;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;

/**
 * Parses the timeout of blocking list and sorted set commands: seconds with an optional fraction,
 * where 0 means forever.
 *
 * <p>The state machine only validates the timeout, so that it returns Redis's error in Redis's
 * order. The timer runs on the node that the client is connected to.
 */
public final class Timeouts {
  private static final Reply.Error NO_FLOAT =
      new Reply.Error("ERR timeout is not a float or out of range");
  private static final Reply.Error NEGATIVE = new Reply.Error("ERR timeout is negative");
  private static final Reply.Error OUT_OF_RANGE = new Reply.Error("ERR timeout is out of range");

  private Timeouts() {}

  /**
   * Parses the timeout at this argument index into milliseconds, rounded up.
   *
   * @param nowMillis the start time; adding the timeout to it must not overflow
   */
  public static long millis(Arguments arguments, int index, long nowMillis) {
    double millis = Math.ceil(arguments.floating(index, NO_FLOAT) * 1000);
    if (millis < 0) {
      throw new CommandException(NEGATIVE);
    }
    if (millis >= Long.MAX_VALUE - nowMillis) {
      throw new CommandException(OUT_OF_RANGE);
    }
    return (long) millis;
  }
}
