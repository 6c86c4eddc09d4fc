package io.flotilla.node.session;

import io.flotilla.statemachine.acl.Permissions;

/**
 * A feature's state for one session, such as its subscriptions, tracked keys or user.
 *
 * <p>Created on first use by {@link Session#feature}, so an unused feature costs nothing. All
 * methods except {@link #describe} are called on the connection's loop.
 */
public interface SessionFeature {
  /** Restores the state of a new connection, for RESET. */
  default void reset() {}

  /**
   * Called when the client will get no new messages, although its socket may stay open for a while.
   */
  default void closing() {}

  /** Called when the client has closed its sending side; it may still read replies. */
  default void inputEnded() {}

  /** Called once when the connection has closed. No calls follow. */
  default void closed() {}

  /** Called just before the reply to an EXEC whose node commands may change the session. */
  default void transactionEnded() {}

  /** Called with the new permissions of the session's user. */
  default void recheck(Permissions permissions) {}

  /** Approximate bytes stored for this client, for {@link ClientMemory}. Called often. */
  default long heldBytes() {
    return 0;
  }

  /** Adds this feature's fields to a line of CLIENT LIST. May be called from any thread. */
  default void describe(ClientDescription client) {}
}
