package io.flotilla.node.session;

import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/** Validates the names that a client gives to its connection and its library. */
public final class ClientNames {
  /** ACL LOG, SLOWLOG and CLIENT LIST copy a client's name and library for each entry. */
  private static final int MAX_BYTES = 4096;

  private ClientNames() {}

  /** The error for this connection name; null if it is valid. */
  public static Reply.@Nullable Error error(byte[] name) {
    return error("Client names", name);
  }

  /** The error for this value of the given attribute; null if it is valid. */
  public static Reply.@Nullable Error error(String attribute, byte[] name) {
    if (name.length > MAX_BYTES) {
      return Reply.error(
          "ERR a client name, lib-name or lib-ver may have at most " + MAX_BYTES + " bytes");
    }
    for (byte b : name) {
      if (b < '!' || b > '~') { // Redis's rule: printable ASCII without spaces
        return Reply.error(
            "ERR " + attribute + " cannot contain spaces, newlines or special characters.");
      }
    }
    return null;
  }
}
