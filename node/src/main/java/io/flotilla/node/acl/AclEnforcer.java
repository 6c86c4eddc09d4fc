package io.flotilla.node.acl;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.session.Authenticator;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.RequestGate;
import io.flotilla.node.session.RequestGate.Stage;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.TransactionAccess;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Enforces ACLs on one node: authenticates clients, authorizes their commands and logs denials. */
public final class AclEnforcer implements CommandFeature, Authenticator, RequestGate {
  /** ACL and its subcommands. */
  public static final List<CommandGroup> COMMAND_GROUPS =
      List.of(CommandGroup.of("server", List.of(AclCommands.SPECS)));

  private static final Logger log = LoggerFactory.getLogger(AclEnforcer.class);

  /**
   * The commands and subcommands that neither show nor change anything that a client stored. They
   * must include those that set the mode of a pipeline's later commands, such as MULTI.
   */
  private static final Pattern ALLOWED_WITH_OUTDATED_USERS =
      Pattern.compile(
          "auth|hello|acl\\|whoami|info|ping|echo|quit|reset|select|time|role|readonly|readwrite|asking"
              + "|multi|discard|unwatch|command(\\|.*)?"
              + "|client\\|(id|getname|setname|setinfo|reply|no-evict|no-touch)"
              + "|cluster\\|(info|myid|myshardid|nodes|shards|slots|keyslot)");

  /** A transaction's log entry carries one set of permissions. */
  private static final Reply SCRIPT_PERMISSIONS_DIFFER =
      Reply.error(
          "NOPERM the script was not run: the permissions changed after an earlier script of this"
              + " transaction; run it in a separate transaction");

  private final LocalAclUsers users;
  private final ClusterUsers cluster;
  private final PeerQueries queries;
  private final Function<Session, String> clientInfo;
  private final AclLog denials;
  private final LogThrottle failedLoginThrottle = new LogThrottle(Duration.ofSeconds(1));

  /** The last password of CONFIG SET that this node has seen. Only in memory, for CONFIG GET. */
  private volatile String lastRequirepass = "";

  private volatile @Nullable String requirepassHash;
  private volatile boolean certificatesNameUsers;

  /**
   * Creates an enforcer for the given users.
   *
   * @param clientInfo formats a client as in CLIENT LIST
   */
  public AclEnforcer(
      LocalAclUsers users,
      ClusterUsers cluster,
      PeerQueries queries,
      Function<Session, String> clientInfo,
      MemoryPool pool) {
    this.denials = new AclLog(pool);
    this.queries = queries;
    this.users = users;
    this.cluster = cluster;
    this.clientInfo = clientInfo;
  }

  @Override
  public void bind(Bindings bindings) {
    new AclCommands(users, cluster, denials, queries).bind(bindings);
    bindings
        .authenticator(this)
        .gate(this)
        .clientFilter("USER", this::clientsOf)
        .gauge("acl_access_denied_auth", () -> denials.count(Denial.Reason.AUTH))
        .gauge("acl_access_denied_cmd", () -> denials.count(Denial.Reason.COMMAND))
        .gauge("acl_access_denied_key", () -> denials.count(Denial.Reason.KEY))
        .gauge("acl_access_denied_channel", () -> denials.count(Denial.Reason.CHANNEL));
  }

  private Predicate<Session> clientsOf(byte[] user) {
    String name = Ascii.text(user);
    if (!users.users().containsKey(name)) {
      throw new CommandException("ERR No such user '" + name + "'");
    }
    return each -> Login.nameOf(each).equals(name);
  }

  private AclUser defaultUser() {
    return Objects.requireNonNull(users.users().get(AclUser.DEFAULT_NAME));
  }

  @Override
  public boolean isWithoutPassword(SessionContext sessionContext) {
    return defaultUser().withNodePassword(sessionContext.settings().password()).noPassword();
  }

  @Override
  public String requirepass(SessionContext sessionContext) {
    String nodePassword = sessionContext.settings().password();
    List<String> hashes = defaultUser().withNodePassword(nodePassword).hashes();
    return Stream.of(lastRequirepass, nodePassword)
        .filter(known -> hashes.contains(AclUser.hash(Ascii.bytes(known))))
        .findFirst()
        .orElse("");
  }

  @Override
  public String setRequirepass(String password) {
    cluster.setRequirepass(password);
    lastRequirepass = password;
    return AclUser.hash(Ascii.bytes(password));
  }

  @Override
  public void expectRequirepass(String hash) {
    requirepassHash = hash;
  }

  @Override
  public boolean isOpen(SessionContext sessionContext) {
    AclUser user = defaultUser().withNodePassword(sessionContext.settings().password());
    return user.enabled() && user.noPassword();
  }

  /** Counts the enabled users that accept any password at this node. */
  public int usersWithoutPassword(SessionContext sessionContext) {
    return (int)
        users.users().values().stream()
            .map(user -> user.withNodePassword(sessionContext.settings().password()))
            .filter(user -> user.enabled() && user.noPassword())
            .count();
  }

  @Override
  public boolean authenticate(Session session, byte[] user, byte[] password) {
    String name = Ascii.text(user);
    AclUser account = users.users().get(name);
    if (account != null
        && account
            .withNodePassword(session.context().settings().password())
            .acceptsPassword(password)) {
      Login.of(session, users).switchTo(account);
      session.authenticate(true);
      if (requirepassHash != null && AclUser.hash(password).equals(requirepassHash)) {
        lastRequirepass = Ascii.text(password);
      }
      return true;
    }
    logDenial(session, new Denial(name, Denial.Reason.AUTH, "AUTH", 0), session.isInTransaction());
    auditFailedLogin(session, account == null ? "" : new String(user, UTF_8), "auth");
    if (failedLoginThrottle.isDue(
        session.context().nanoTime())) { // an unknown username may be a mistyped password
      log.warn(
          "client authentication failed: client={} user={} totalFailures={}",
          session.connection().remote(),
          account == null ? "(unknown)" : Printable.quoted(user),
          denials.count(Denial.Reason.AUTH));
    }
    return false;
  }

  private static void auditFailedLogin(Session session, String user, String action) {
    session.context().audit(session.connection(), "", action, user, "WRONGPASS");
  }

  /** Makes the common name of a client's certificate its user. */
  public void setCertificatesNameUsers(boolean enabled) {
    certificatesNameUsers = enabled;
  }

  /** As in Redis, a client whose certificate names no enabled user is like one without any. */
  @Override
  public void authenticateByCertificate(Session session) {
    String name = certificatesNameUsers ? session.connection().certificateName() : null;
    if (name == null) {
      return;
    }
    AclUser account = users.users().get(Ascii.text(name.getBytes(UTF_8)));
    if (account != null && account.enabled()) {
      Login.of(session, users).switchTo(account);
      session.authenticate(true);
    } else {
      auditFailedLogin(session, name, "certificate");
    }
  }

  @Override
  public String userOf(Session session) {
    return session.isAuthenticated() ? new String(Ascii.bytes(Login.nameOf(session)), UTF_8) : "";
  }

  @Override
  public @Nullable Supplier<@Nullable Permissions> logIn(String user, byte[] password) {
    AclUser account = users.users().get(user);
    if (account == null
        || user.equals(AclUser.DEFAULT_NAME)
        || !account.acceptsPassword(password)) {
      return null;
    }
    long creationVersion = account.creationVersion();
    return () -> {
      AclUser now = users.users().get(user);
      return now != null && now.creationVersion() == creationVersion ? now.permissions() : null;
    };
  }

  @Override
  public void recordDenial(SessionContext context, Denial denial, String client) {
    denials.add(
        denial, "toplevel", client, context.wallMillis(), context.settings().denialLogLength());
  }

  @Override
  public Permissions permissions(Session session) {
    return Login.of(session, users).permissions();
  }

  @Override
  public void deniedInScripts(Session session, List<Denial> denied) {
    denied.forEach(denial -> logDenial(session, denial, "lua"));
  }

  @Override
  public boolean awaitsUsers(Command command) {
    return users.areOutdated()
        && !ALLOWED_WITH_OUTDATED_USERS.matcher(command.fullName()).matches();
  }

  @Override
  public Stage stage() {
    return Stage.PERMISSIONS;
  }

  @Override
  public @Nullable Reply rejection(Session session, ClientRequest request) {
    Login login = Login.of(session, users);
    Permissions permissions = login.permissions();
    boolean inMulti = session.client().queuedCommands() >= 0;
    login.recordCheck(permissions, inMulti);
    if (permissions.allowsAll()) {
      return null;
    }
    long startNanos = session.context().nanoTime();
    Denial denial = permissions.denial(request.entry().command(), request.arguments());
    session.addBusyTime(session.context().nanoTime() - startNanos);
    if (denial == null) {
      return null;
    }
    logDenial(session, denial, inMulti);
    return denial.reply();
  }

  @Override
  public TransactionAccess checkTransaction(Session session, List<ClientRequest> queued) {
    Login login = Login.of(session, users);
    boolean changesAccess = queued.stream().anyMatch(QueuedAccessChanges::isChange);
    Permissions current = login.permissions();
    if (!changesAccess && login.isQueueChecked()) {
      return new TransactionAccess(Map.of(), current, false);
    }
    Map<String, AclUser> stored = users.users();
    QueuedAccessChanges changes =
        new QueuedAccessChanges(
            stored,
            cluster,
            session.context().settings().password(),
            Login.nameOf(session),
            login.user(stored) == null);
    Map<Integer, Reply> rejections = new HashMap<>();
    Permissions ofScripts = null;
    for (int i = 0; i < queued.size(); i++) {
      ClientRequest each = queued.get(i);
      Permissions permissions = changes.permissions();
      Denial denial = permissions.denial(each.entry().command(), each.arguments());
      if (denial != null) {
        logDenial(session, denial, true);
        rejections.put(i, deniedInExec(denial));
      } else if (!isCheckedByShard(each)) {
        changes.add(each);
      } else if (ofScripts == null) {
        ofScripts = permissions;
      } else if (!ofScripts.text().equals(permissions.text())) {
        rejections.put(i, SCRIPT_PERMISSIONS_DIFFER);
      }
    }
    return new TransactionAccess(
        rejections, Objects.requireNonNullElse(ofScripts, current), changesAccess);
  }

  /** Scripts and SORT's patterns use keys that they do not name. */
  private static boolean isCheckedByShard(ClientRequest queued) {
    Command command = queued.entry().command();
    return command.runsScript() || SortPatterns.firstOption(command, queued.arguments()) != null;
  }

  private static Reply deniedInExec(Denial denial) {
    return Reply.error(
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call."
            + " This command is no longer allowed for the following reason: no permission to "
            + switch (denial.reason()) {
              case KEY -> "touch the specified keys";
              case CHANNEL -> "access one of the channels used as arguments";
              case COMMAND, AUTH -> "execute the command or subcommand";
            });
  }

  private void logDenial(Session session, Denial denial, boolean inTransaction) {
    logDenial(session, denial, inTransaction ? "multi" : "toplevel");
  }

  private void logDenial(Session session, Denial denial, String context) {
    SessionContext sessionContext = session.context();
    denials.add(
        denial,
        context,
        clientInfo.apply(session),
        sessionContext.wallMillis(),
        sessionContext.settings().denialLogLength());
  }
}
