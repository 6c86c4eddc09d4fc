package io.flotilla.statemachine.acl;

import io.flotilla.statemachine.reply.Reply;
import java.util.Locale;

/**
 * Result of a failed ACL check.
 *
 * @param object the command's full name, the key or the channel
 * @param argIndex the index of the object among the arguments
 */
public record Denial(String user, Reason reason, String object, int argIndex) {
  /** If several selectors deny a command, the reason declared last here is reported. */
  public enum Reason {
    COMMAND,
    KEY,
    AUTH,
    CHANNEL
  }

  /** Returns Redis's message for the client, which omits the key or channel name. */
  public String message() {
    return switch (reason) {
      case KEY -> "No permissions to access a key";
      case CHANNEL -> "No permissions to access a channel";
      case COMMAND, AUTH -> verboseMessage();
    };
  }

  /** Returns Redis's verbose message, intended for operators. */
  public String verboseMessage() {
    return String.format(
        Locale.ROOT,
        "User %s has no permissions to %s the '%s' %s",
        user,
        reason == Reason.COMMAND ? "run" : "access",
        object,
        reason.name().toLowerCase(Locale.ROOT));
  }

  /** Returns the error reply for the client. */
  public Reply reply() {
    return Reply.error("NOPERM " + message());
  }

  boolean takesPrecedenceOver(Denial other) {
    return reason == other.reason ? argIndex > other.argIndex : reason.compareTo(other.reason) > 0;
  }
}
