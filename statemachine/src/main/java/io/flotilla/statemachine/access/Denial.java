package io.flotilla.statemachine.access;

import io.flotilla.statemachine.reply.Reply;
import java.util.Locale;

/**
 * Why a user may not do something.
 *
 * @param object the command's full name, the key or the channel
 * @param place of the object among the arguments
 */
public record Denial(String user, Reason reason, String object, int place) {
  /** Where several selectors refuse, the later reason is told. */
  public enum Reason {
    COMMAND,
    KEY,
    AUTH,
    CHANNEL
  }

  /** In Redis's words for the user, who is not told back what he has named. */
  public String words() {
    return switch (reason) {
      case KEY -> "No permissions to access a key";
      case CHANNEL -> "No permissions to access a channel";
      case COMMAND, AUTH -> inFull();
    };
  }

  /** In Redis's words for an operator. */
  public String inFull() {
    return String.format(
        Locale.ROOT,
        "User %s has no permissions to %s the '%s' %s",
        user,
        reason == Reason.COMMAND ? "run" : "access",
        object,
        reason.name().toLowerCase(Locale.ROOT));
  }

  /** What the client is answered. */
  public Reply reply() {
    return Reply.error("NOPERM " + words());
  }

  boolean cameFurtherThan(Denial other) {
    return reason == other.reason ? place > other.place : reason.compareTo(other.reason) > 0;
  }
}
