package io.flotilla.node.session;

import io.flotilla.statemachine.access.Rights;

/**
 * What a feature remembers of one session: its subscriptions, its tracked keys, its user.
 *
 * <p>Made at first use by {@link Session#feature}, so that it costs nothing where it is not used.
 * All but {@link #describe} on the connection's loop.
 */
public interface SessionFeature {
  /** RESET: as on a new connection. */
  default void reset() {}

  /** The client is told nothing new any more, though its socket may linger. */
  default void leaving() {}

  /** The client has closed its sending side, and may still read replies. */
  default void inputEnded() {}

  /** The connection is gone. Called once; nothing is called behind it. */
  default void closed() {}

  /** The rights of the session's user are these from now on. */
  default void recheck(Rights rights) {}

  /** About the bytes that are kept for this client, for {@link ClientMemory}. Asked often. */
  default long heldBytes() {
    return 0;
  }

  /** Adds what CLIENT LIST shows of it. Any thread. */
  default void describe(ClientDescription client) {}
}
