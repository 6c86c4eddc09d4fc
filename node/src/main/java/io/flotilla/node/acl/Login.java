package io.flotilla.node.acl;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.acl.Permissions;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The user that a connection is authenticated as. Confined to the connection's event loop, except
 * for {@link #name}.
 */
final class Login implements SessionFeature {
  private final LocalAclUsers users;
  private volatile String name = AclUser.DEFAULT_NAME;
  private long creationVersion = AclUser.DEFAULT.creationVersion();

  /** The user map from which the cached permissions were read. */
  private @Nullable Map<String, AclUser> cachedUsers;

  private Permissions permissions = Permissions.ALL;

  /** The permissions that every request since MULTI was checked against; null if they changed. */
  private @Nullable Permissions checkedPermissions;

  private Login(LocalAclUsers users) {
    this.users = users;
  }

  static Login of(Session session, LocalAclUsers users) {
    Login known = session.featureIfUsed(Login.class);
    return known != null ? known : session.feature(Login.class, any -> new Login(users));
  }

  /** May be called from any thread. */
  static String nameOf(Session session) {
    Login login = session.featureIfUsed(Login.class);
    return login == null ? AclUser.DEFAULT_NAME : login.name;
  }

  /**
   * Called after users change: rechecks the blocked command and subscriptions, and closes the
   * connection if its user was deleted.
   */
  static void recheck(Session session) {
    Login login = session.featureIfUsed(Login.class);
    if (login == null || session.isClosed()) {
      return;
    }
    session.recheck(login.permissions());
    if (!login.isQueueChecked()) {
      login.checkedPermissions = null; // An idle connection must not retain outdated rules.
    }
    if (login.user(login.users.users()) == null) {
      session.closeAfterReply();
    }
  }

  /** Returns null if the user was deleted, even if a new user has the same name. */
  @Nullable AclUser user(Map<String, AclUser> all) {
    AclUser user = all.get(name);
    return user != null && user.creationVersion() == creationVersion ? user : null;
  }

  void switchTo(AclUser user) {
    name = user.name();
    creationVersion = user.creationVersion();
    cachedUsers = null;
  }

  @SuppressWarnings("ReferenceEquality") // the map is replaced on every change
  Permissions permissions() {
    Map<String, AclUser> now = users.users();
    if (now != cachedUsers) {
      cachedUsers = now;
      permissions =
          Objects.requireNonNullElseGet(user(now), () -> AclUser.newUser(name)).permissions();
    }
    return permissions;
  }

  /** Records that a request is being checked against these permissions. */
  @SuppressWarnings("ReferenceEquality") // immutable, and replaced with each change
  void recordCheck(Permissions current, boolean inMulti) {
    checkedPermissions = !inMulti || checkedPermissions == current ? current : null;
  }

  /** Whether all queued commands have been checked against the current permissions. */
  @SuppressWarnings("ReferenceEquality") // as above
  boolean isQueueChecked() {
    return checkedPermissions == permissions();
  }

  @Override
  public void reset() {
    switchTo(AclUser.DEFAULT);
  }

  @Override
  public void describe(ClientDescription client) {
    client.set("user", name);
  }
}
