package io.flotilla.node.acl;

import io.flotilla.node.metrics.Seldom;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.Front;
import io.flotilla.node.session.Gate;
import io.flotilla.node.session.Gate.Station;
import io.flotilla.node.session.Logins;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Users and their rights, at the door of one node: who is let in, what is let through, and what is
 * noted of the rest.
 */
public final class AccessRules implements NodeFeature, Logins, Gate {
  /** ACL and its subcommands. */
  public static final List<Family> FAMILIES =
      List.of(Family.of("server", List.of(AclCommands.ROWS)));

  private static final Logger log = LoggerFactory.getLogger(AccessRules.class);

  /** What a node answers while it joins. */
  private static final Set<String> HARMLESS = Set.of("auth", "hello", "info", "ping", "quit");

  private final NodeUsers users;
  private final ClusterUsers cluster;
  private final Function<Session, String> clientLine;
  private final DenialLog denials = new DenialLog();
  private final Seldom failedLogins = new Seldom(Duration.ofSeconds(1));

  /**
   * The rules of these users.
   *
   * @param clientLine a client as CLIENT LIST shows it
   */
  public AccessRules(NodeUsers users, ClusterUsers cluster, Function<Session, String> clientLine) {
    this.users = users;
    this.cluster = cluster;
    this.clientLine = clientLine;
  }

  @Override
  public void bind(Bindings bindings) {
    new AclCommands(users, cluster, denials).bind(bindings);
    bindings
        .logins(this)
        .gate(this)
        .clientFilter("USER", this::clientsOf)
        .gauge("acl_access_denied_auth", () -> denials.count(Denial.Reason.AUTH))
        .gauge("acl_access_denied_cmd", () -> denials.count(Denial.Reason.COMMAND))
        .gauge("acl_access_denied_key", () -> denials.count(Denial.Reason.KEY))
        .gauge("acl_access_denied_channel", () -> denials.count(Denial.Reason.CHANNEL));
  }

  private Predicate<Session> clientsOf(byte[] user) {
    String name = Ascii.text(user);
    if (!users.accounts().containsKey(name)) {
      throw new CommandException("ERR No such user '" + name + "'");
    }
    return each -> Login.nameOf(each).equals(name);
  }

  private Account defaultUser() {
    return Objects.requireNonNull(users.accounts().get(Account.DEFAULT_NAME));
  }

  @Override
  public boolean isWithoutPassword(Front front) {
    return takesNodePassword() && front.settings().password().isEmpty();
  }

  @Override
  public boolean takesNodePassword() {
    return defaultUser().anyPassword();
  }

  @Override
  public boolean isOpen(Front front) {
    Account user = defaultUser().under(front.settings().password());
    return user.enabled() && user.anyPassword();
  }

  @Override
  public boolean logIn(Session session, byte[] user, byte[] password) {
    String name = Ascii.text(user);
    Account account = users.accounts().get(name);
    if (account != null && account.under(session.front().settings().password()).takes(password)) {
      Login.of(session, users).become(account);
      session.authenticate(true);
      return true;
    }
    note(session, new Denial(name, Denial.Reason.AUTH, "AUTH", 0), session.isInTransaction());
    if (failedLogins.isDue(
        session.front().nanoTime())) { // a name that is nobody's may be a password
      log.warn(
          "a login from {} as {} failed ({} in all)",
          session.connection().remote(),
          account == null ? "an unknown user" : Printable.quoted(user),
          denials.count(Denial.Reason.AUTH));
    }
    return false;
  }

  @Override
  public Rights rights(Session session) {
    return Login.of(session, users).rights();
  }

  @Override
  public void deniedInScripts(Session session, List<Denial> denied) {
    denied.forEach(denial -> note(session, denial, "lua"));
  }

  @Override
  public Station station() {
    return Station.RIGHTS;
  }

  @Override
  public @Nullable Reply refusal(Session session, ClientRequest request) {
    if (users.areUnknown() && !HARMLESS.contains(request.entry().command().fullName())) {
      return Reply.error("LOADING This node does not know the users of its cluster yet");
    }
    Login login = Login.of(session, users);
    Rights rights = login.rights();
    boolean inMulti = session.client().queuedCommands() >= 0;
    login.checking(rights, inMulti);
    if (rights.areAll()) {
      return null;
    }
    long begun = session.front().nanoTime();
    Denial denial = rights.denial(request.entry().command(), request.arguments());
    session.keptLoopBusy(session.front().nanoTime() - begun);
    if (denial == null) {
      return null;
    }
    note(session, denial, inMulti);
    return denial.reply();
  }

  @Override
  public @Nullable Reply refusalInExec(Session session, ClientRequest queued) {
    if (Login.of(session, users).isQueueChecked()) {
      return null;
    }
    Denial denial = rights(session).denial(queued.entry().command(), queued.arguments());
    if (denial == null) {
      return null;
    }
    note(session, denial, true);
    return Reply.error(
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call."
            + " This command is no longer allowed for the following reason: no permission to "
            + switch (denial.reason()) {
              case KEY -> "touch the specified keys";
              case CHANNEL -> "access one of the channels used as arguments";
              case COMMAND, AUTH -> "execute the command or subcommand";
            });
  }

  private void note(Session session, Denial denial, boolean inTransaction) {
    note(session, denial, inTransaction ? "multi" : "toplevel");
  }

  private void note(Session session, Denial denial, String context) {
    Front front = session.front();
    denials.add(
        denial,
        context,
        clientLine.apply(session),
        front.wallMillis(),
        front.settings().denialLogLength());
  }
}
