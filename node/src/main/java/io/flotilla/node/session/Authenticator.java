package io.flotilla.node.session;

import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Command;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The sessions' interface to the ACL: authentication and permissions. Called on the connection's
 * loop.
 */
public interface Authenticator {
  /** Whether the default user accepts any password. */
  boolean isWithoutPassword(SessionContext context);

  /**
   * The value of {@code requirepass}: a valid password of the default user if this node knows one
   * in clear text, otherwise empty. One char represents one byte.
   */
  String requirepass(SessionContext context);

  /**
   * Replaces the default user's passwords on all nodes; an empty password removes them. Blocks, so
   * it must not be called on the loop.
   *
   * @return the password's hash, for {@link #expectRequirepass} on the other nodes
   * @throws io.flotilla.statemachine.command.CommandException with the client's error
   */
  String setRequirepass(String password);

  /**
   * Lets this node learn {@code requirepass} from the next login with a password of this hash. The
   * passwords of ACL SETUSER thus stay secret, and none is sent between nodes. Thread-safe.
   */
  void expectRequirepass(String hash);

  /** Whether a new connection is served without authenticating. */
  boolean isOpen(SessionContext context);

  /** Authenticates the session as this user if the password is one of the user's. */
  boolean authenticate(Session session, byte[] user, byte[] password);

  /** Authenticates a new session as the user that its certificate names, if that is enabled. */
  void authenticateByCertificate(Session session);

  /** The name of the session's user as text; empty until it has authenticated. */
  String userOf(Session session);

  /**
   * Checks the password of a named user for a client that has no session.
   *
   * @return the user's permissions at any later time, which are null once the user is deleted; null
   *     if the login fails
   */
  @Nullable Supplier<@Nullable Permissions> logIn(String user, byte[] password);

  /** Adds a denial to ACL LOG for a client that has no session. */
  void recordDenial(SessionContext context, Denial denial, String clientInfo);

  /**
   * Whether the command must wait, because this node may have missed a change of the users. All
   * sessions are rechecked when that ends.
   */
  boolean awaitsUsers(Command command);

  /** The current permissions of the session's user. */
  Permissions permissions(Session session);

  /** Checks each queued command against the permissions that apply at its position. */
  TransactionAccess checkTransaction(Session session, List<ClientRequest> queued);

  /** Records the calls that a shard denied to the session's scripts. */
  void deniedInScripts(Session session, List<Denial> denials);
}
