package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;

/**
 * Aborts a command because of a client error, before it has changed anything. The error becomes the
 * reply. Has no stack trace, because it is expected and must be cheap.
 */
public final class CommandException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final transient Reply.Error reply;
  private final boolean isLimit;

  /** Aborts a command with this Redis error text, which starts with the error code. */
  public CommandException(String errorText) {
    this(new Reply.Error(errorText));
  }

  /** Aborts a command with this error. */
  public CommandException(Reply.Error reply) {
    this(reply, false);
  }

  private CommandException(Reply.Error reply, boolean isLimit) {
    super(reply.text(), null, false, false);
    this.reply = reply;
    this.isLimit = isLimit;
  }

  /** Aborts a command at a limit that Redis lacks, which also stops its script or transaction. */
  public static CommandException ofLimit(Reply.Error reply) {
    return new CommandException(reply, true);
  }

  /** Aborts a command at such a limit with this error text. */
  public static CommandException ofLimit(String errorText) {
    return ofLimit(new Reply.Error(errorText));
  }

  /** Whether the cause is a limit that Redis lacks. */
  public boolean isLimit() {
    return isLimit;
  }

  /** The error reply for the client. */
  public Reply.Error reply() {
    return reply;
  }
}
