package io.flotilla.node.acl;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.access.Rights;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** As whom one connection acts. On its loop, but for {@link #name}. */
final class Login implements SessionFeature {
  private final NodeUsers users;
  private volatile String name = Account.DEFAULT_NAME;
  private long birth = Account.DEFAULT.birth();

  /** The rights were looked up among these. */
  private @Nullable Map<String, Account> seen;

  private Rights rights = Rights.ALL;

  /** The rights that every request since MULTI was checked against; null if they changed. */
  private @Nullable Rights checkedRights;

  private Login(NodeUsers users) {
    this.users = users;
  }

  static Login of(Session session, NodeUsers users) {
    Login known = session.featureIfUsed(Login.class);
    return known != null ? known : session.feature(Login.class, any -> new Login(users));
  }

  /** Any thread. */
  static String nameOf(Session session) {
    Login login = session.featureIfUsed(Login.class);
    return login == null ? Account.DEFAULT_NAME : login.name;
  }

  /**
   * Users have changed: a connection ends with its user, and what it waits for or hears is checked
   * again.
   */
  static void recheck(Session session) {
    Login login = session.featureIfUsed(Login.class);
    if (login == null || session.isGone()) {
      return;
    }
    session.recheck(login.rights());
    if (login.account(login.users.accounts()) == null) {
      session.leave();
    }
  }

  /** Null if his user is gone, though another may have the name. */
  private @Nullable Account account(Map<String, Account> all) {
    Account account = all.get(name);
    return account != null && account.birth() == birth ? account : null;
  }

  void become(Account user) {
    name = user.name();
    birth = user.birth();
    seen = null;
  }

  @SuppressWarnings("ReferenceEquality") // another map with each change
  Rights rights() {
    Map<String, Account> now = users.accounts();
    if (now != seen) {
      seen = now;
      rights = Objects.requireNonNullElseGet(account(now), () -> Account.fresh(name)).rights();
    }
    return rights;
  }

  /** Records that a request is being checked against these rights. */
  @SuppressWarnings("ReferenceEquality") // immutable, and replaced with each change
  void checking(Rights current, boolean inMulti) {
    checkedRights = !inMulti || checkedRights == current ? current : null;
  }

  /** Whether all queued commands have been checked against the current rights. */
  @SuppressWarnings("ReferenceEquality") // as above
  boolean isQueueChecked() {
    return checkedRights == rights();
  }

  @Override
  public void reset() {
    become(Account.DEFAULT);
  }

  @Override
  public void describe(ClientDescription client) {
    client.set("user", name);
  }
}
