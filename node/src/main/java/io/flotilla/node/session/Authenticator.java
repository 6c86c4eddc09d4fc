package io.flotilla.node.session;

import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import java.util.List;

/**
 * The sessions' interface to the ACL: authentication and permissions. Called on the connection's
 * loop.
 */
public interface Authenticator {
  /** Whether the default user accepts any password. */
  boolean isWithoutPassword(SessionContext context);

  /**
   * Whether the node's own {@code requirepass} applies. It does not once the cluster has set
   * passwords for the default user.
   */
  boolean usesNodePassword();

  /** Whether a new connection is served without authenticating. */
  boolean isOpen(SessionContext context);

  /** Authenticates the session as this user if the password is one of the user's. */
  boolean authenticate(Session session, byte[] user, byte[] password);

  /** The current permissions of the session's user. */
  Permissions permissions(Session session);

  /** Records the calls that a shard denied to the session's scripts. */
  void deniedInScripts(Session session, List<Denial> denials);
}
