package io.flotilla.node.session;

import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import java.util.List;

/**
 * Who may come in, and what he may do: what sessions need of the access rules. On the connection's
 * loop.
 */
public interface Logins {
  /** Whether the default user takes any password. */
  boolean isWithoutPassword(Front front);

  /**
   * Whether a node's own {@code requirepass} counts: not once the cluster has given the default
   * user passwords.
   */
  boolean takesNodePassword();

  /** Whether a new connection is served without saying who it is. */
  boolean isOpen(Front front);

  /** Lets the session act as this user from now on, if the password is one of his. */
  boolean logIn(Session session, byte[] user, byte[] password);

  /** What the session's user may do now. */
  Rights rights(Session session);

  /** Notes what a shard has denied the session's scripts. */
  void deniedInScripts(Session session, List<Denial> denials);
}
