package io.flotilla.node.sentinel;

import static io.flotilla.node.sentinel.SentinelReplies.lowerCase;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.resp.ProtocolException;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.session.Authenticator;
import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientNames;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.node.session.HelloArguments;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client of the Sentinel port: its login, protocol and subscriptions, and the commands that
 * change them. Every command is answered at once. Confined to the connection's loop, except for
 * {@link #publish} and the getters.
 */
final class SentinelSession implements ConnectionHandler {
  private static final Logger log = LoggerFactory.getLogger(SentinelSession.class);

  private static final String DEFAULT_USER = "default";

  /** A client with more unread replies is disconnected. The largest reply has half this size. */
  static final long MAX_OUTPUT_BYTES = 1 << 20;

  /** A client that leaves replies unread for this many ticks, about 10 s, is disconnected. */
  private static final int MAX_STALLED_TICKS = 100;

  private static final Set<String> AUDITED = Set.of("client|kill", "sentinel|failover");
  private static final Reply WRONG_PASSWORD =
      Reply.error("WRONGPASS invalid username-password pair or user is disabled.");
  private static final Set<String> WHILE_SUBSCRIBED =
      Set.of("subscribe", "psubscribe", "unsubscribe", "punsubscribe", "ping", "quit");

  private final Connection connection;
  private final long id;
  private final @Nullable String password;
  private final SentinelCommands commands;
  private final SentinelClients clients;
  private final SessionContext context;
  private final long createdNanos;
  private final ClientNames names;
  private final SentinelSubscriptions subscriptions;
  private boolean authenticated;
  private boolean aborted;
  private Supplier<@Nullable Permissions> login = () -> Permissions.ALL;
  private volatile Permissions permissions = Permissions.ALL;
  private volatile Protocol protocol = Protocol.RESP2;
  private volatile String clientName = "";
  private volatile String libraryName = "";
  private volatile String libraryVersion = "";
  private volatile String lastCommand = "NULL";

  /** The command whose reply the audit log awaits; empty if there is none. */
  private String auditedAction = "";

  private volatile long activeNanos;

  SentinelSession(
      Connection connection,
      long id,
      @Nullable String password,
      SentinelCommands commands,
      SentinelClients clients,
      SessionContext context) {
    this.connection = connection;
    this.id = id;
    this.password = password;
    this.commands = commands;
    this.clients = clients;
    this.context = context;
    this.names = new ClientNames(context.pool());
    this.subscriptions = new SentinelSubscriptions(names);
    this.createdNanos = context.nanoTime();
    this.activeNanos = createdNanos;
    this.authenticated = password == null;
  }

  @Override
  public void request(byte[][] argv, long cost) {
    String name = lowerCase(argv[0]);
    if (name.equals("post") || name.equals("host:")) {
      connection.abort(); // As in Redis: a web page must not be able to send commands.
      return;
    }
    if (!recheckUser()) {
      return;
    }
    activeNanos = context.nanoTime();
    Command command = SentinelTable.TABLE.find(argv);
    Reply rejection =
        command == null ? ErrorReplies.unknownCommand(argv) : rejection(command, argv);
    auditedAction =
        command != null && AUDITED.contains(command.fullName()) ? command.fullName() : "";
    if (rejection != null) {
      reply(rejection);
    } else if (command != null) {
      try {
        execute(command, argv);
      } catch (CommandException e) {
        reply(e.reply());
      }
    }
    connection.releaseRequest(cost);
    limitOutput();
  }

  /** As in Redis, disconnects a client whose user was deleted or has lost a subscribed channel. */
  private boolean recheckUser() {
    Permissions now = login.get();
    if (now == null || (!now.equals(permissions) && !subscriptions.areAllowedBy(now))) {
      connection.abort();
      return false;
    }
    permissions = now;
    return true;
  }

  private @Nullable Reply rejection(Command command, byte[][] argv) {
    String name = command.fullName();
    if (argv.length > 1 && command.hasSubcommands()) {
      return SentinelCommands.unknownSubcommand(argv);
    }
    if (!command.acceptsCount(argv.length)) {
      return RedisErrors.wrongArity(name);
    }
    if (!authenticated && !command.has(CommandFlag.NO_AUTH)) {
      return Reply.error("NOAUTH Authentication required.");
    }
    Denial denial = permissions.denial(command, argv);
    if (denial != null) {
      context.registry().authenticator().recordDenial(context, denial, description());
      return denial.reply();
    }
    if (isInSubscriberMode() && !WHILE_SUBSCRIBED.contains(name)) {
      return Reply.error(
          "ERR Can't execute '"
              + name
              + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT /"
              + " RESET are allowed in this context");
    }
    return null;
  }

  private void execute(Command command, byte[][] argv) {
    String name = command.fullName();
    lastCommand = name;
    clients.counters.commands.increment();
    List<String> arguments =
        Stream.of(argv).skip(name.contains("|") ? 2 : 1).map(Ascii::text).toList();
    switch (name) {
      case "acl|whoami" -> reply(Reply.bulk(user()));
      case "auth" -> reply(auth(argv));
      case "client|getname" -> reply(clientName.isEmpty() ? Reply.NIL : Reply.bulk(clientName));
      case "client|id" -> reply(Reply.integer(id));
      case "client|info" -> reply(SentinelClients.lines(List.of(this)));
      case "client|kill" -> reply(clients.kill(this, arguments));
      case "client|list" -> reply(clients.list(arguments));
      case "client|setinfo" -> reply(setInfo(Ascii.text(argv[2]), argv[3]));
      case "client|setname" -> {
        clientName = validName("Client names", argv[2]);
        reply(Reply.OK);
      }
      case "hello" -> reply(hello(HelloArguments.parse(argv)));
      case "ping" -> reply(ping(argv));
      case "quit" -> closeWith(Reply.OK);
      case "subscribe", "psubscribe" ->
          subscriptions.subscribe(arguments, name.startsWith("p")).forEach(this::reply);
      case "unsubscribe", "punsubscribe" ->
          subscriptions.unsubscribe(arguments, name.startsWith("p")).forEach(this::reply);
      default -> reply(commands.execute(command, argv));
    }
  }

  private boolean isInSubscriberMode() {
    return protocol == Protocol.RESP2 && !subscriptions.isEmpty();
  }

  private Reply ping(byte[][] argv) {
    if (argv.length > 2) {
      return RedisErrors.wrongArity("ping");
    }
    Reply message = argv.length == 2 ? Reply.bulk(argv[1]) : Reply.EMPTY_BULK;
    if (isInSubscriberMode()) {
      return Reply.array(Reply.bulk("pong"), message);
    }
    return argv.length == 2 ? message : Reply.PONG;
  }

  private Reply auth(byte[][] argv) {
    if (argv.length > 3) {
      return Reply.error("ERR syntax error");
    }
    if (argv.length == 2 && password == null) {
      return Reply.error(
          "ERR AUTH <password> called without any password configured for the default user. Are you"
              + " sure your configuration is correct?");
    }
    return logIn(argv.length == 2 ? DEFAULT_USER : Ascii.text(argv[1]), argv[argv.length - 1])
        ? Reply.OK
        : WRONG_PASSWORD;
  }

  /** The default user has this port's password. All others are the cluster's users. */
  private boolean logIn(String user, byte[] attempt) {
    Authenticator users = context.registry().authenticator();
    Supplier<@Nullable Permissions> accepted = null;
    if (!user.equals(DEFAULT_USER)) {
      Supplier<@Nullable Permissions> named = users.logIn(user, attempt);
      accepted = named != null && (password == null || namesSentinel(named.get())) ? named : null;
    } else if (password == null
        || MessageDigest.isEqual(attempt, password.getBytes(StandardCharsets.UTF_8))) {
      accepted = () -> Permissions.ALL;
    }
    if (accepted == null) {
      users.recordDenial(context, new Denial(user, Denial.Reason.AUTH, "AUTH", 0), description());
      context.audit(connection, "", "auth", "", "WRONGPASS");
      return false;
    }
    login = accepted;
    authenticated = true;
    connection.authenticated(true);
    return recheckUser();
  }

  /** A rule for the data ports, such as +@all, must not replace this port's password. */
  private static boolean namesSentinel(@Nullable Permissions user) {
    return user != null
        && user.selectors().stream().anyMatch(each -> each.commands().contains(" +sentinel"));
  }

  private Reply hello(HelloArguments hello) {
    if (hello.user() != null
        && hello.password() != null
        && !logIn(Ascii.text(hello.user()), hello.password())) {
      return WRONG_PASSWORD;
    }
    if (!authenticated) {
      return Reply.error(
          "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO"
              + " <proto> AUTH <user> <pass> option can be used to authenticate the client and select the"
              + " RESP protocol version at the same time");
    }
    if (hello.name() != null) {
      clientName = validName("Client names", hello.name());
    }
    if (hello.protocol() != null) {
      protocol = hello.protocol();
    }
    return commands.greeting(protocol, id);
  }

  private Reply setInfo(String attribute, byte[] value) {
    switch (attribute.toLowerCase(Locale.ROOT)) {
      case "lib-name" -> libraryName = validName(attribute, value);
      case "lib-ver" -> libraryVersion = validName(attribute, value);
      default -> throw new CommandException("ERR Unrecognized option '" + attribute + "'");
    }
    return Reply.OK;
  }

  private String validName(String attribute, byte[] name) {
    Reply.Error error = ClientNames.error(attribute, name);
    if (error == null) {
      error = names.reserve(attribute.toLowerCase(Locale.ROOT), name.length);
    }
    if (error != null) {
      throw new CommandException(error);
    }
    return Ascii.text(name);
  }

  long id() {
    return id;
  }

  String user() {
    return permissions.user();
  }

  Connection connection() {
    return connection;
  }

  SentinelSubscriptions subscriptions() {
    return subscriptions;
  }

  /** This client's line of CLIENT LIST. */
  String description() {
    long now = context.nanoTime();
    ClientDescription line =
        new ClientDescription()
            .set("id", id)
            .set("addr", connection.remote())
            .set("laddr", connection.local())
            .set("fd", connection.fileDescriptor())
            .set("name", clientName)
            .set("age", TimeUnit.NANOSECONDS.toSeconds(now - createdNanos))
            .set("idle", TimeUnit.NANOSECONDS.toSeconds(now - activeNanos))
            .set("flags", "")
            .set("db", 0)
            .set("sub", subscriptions.names(false).size())
            .set("psub", subscriptions.names(true).size())
            .set("ssub", 0)
            .set("multi", -1)
            .set("watch", 0)
            .set("qbuf", connection.inputBytes());
    // Libraries expect the fields for Redis's internal buffers.
    List.of("qbuf-free", "argv-mem", "multi-mem", "obl", "oll")
        .forEach(field -> line.set(field, 0));
    line.set("omem", connection.outputBytes())
        .set("tot-mem", connection.inputBytes() + connection.outputBytes())
        .set("events", "r")
        .set("cmd", lastCommand)
        .set("user", user())
        .set("redir", -1)
        .set("resp", protocol.version())
        .set("lib-name", libraryName)
        .set("lib-ver", libraryVersion)
        .set("tot-net-in", connection.bytesIn())
        .set("tot-net-out", connection.bytesOut());
    return (subscriptions.isEmpty() ? line : line.flag('P')).toString();
  }

  /** Sends the messages to this client if it has subscribed to the channel. Thread-safe. */
  void publish(String channel, List<String> messages) {
    connection
        .loop()
        .execute(() -> {
          if (!recheckUser()) {
            return;
          }
          messages.forEach(
              message -> subscriptions.deliveries(channel, message).forEach(this::reply));
          connection.flush();
          limitOutput();
        });
  }

  /** Sends a last reply and closes the connection. */
  void closeWith(Reply reply) {
    reply(reply);
    connection.closeAfterReplies();
    subscriptions.clear();
  }

  private void reply(Reply reply) {
    if (!auditedAction.isEmpty()) {
      String code = reply instanceof Reply.Error error ? error.code() : "ok";
      String user = authenticated ? user() : "";
      context.audit(connection, user, auditedAction, "", authenticated ? code : "NOAUTH");
      auditedAction = "";
    }
    if (reply instanceof Reply.Error) {
      clients.counters.errorReplies.increment();
    }
    connection.reply(reply, protocol);
  }

  private void limitOutput() {
    long limit = authenticated ? MAX_OUTPUT_BYTES : RequestLimits.MAX_UNAUTHENTICATED_OUTPUT_BYTES;
    if (!aborted
        && (connection.outputBytes() > limit || connection.stalledTicks() > MAX_STALLED_TICKS)) {
      aborted = true;
      clients.counters.outputLimitDisconnections.increment();
      log.warn(
          "disconnecting a Sentinel client whose replies exceed the limit or were unread for 10 s:"
              + " client={} unreadBytes={} limitBytes={}",
          connection.remote(),
          connection.outputBytes(),
          limit);
      connection.abort();
    }
  }

  @Override
  public void dropped(Drop reason) {
    reply(
        Reply.error(
            switch (reason) {
              case TOO_LARGE -> "ERR the request is too large for the Sentinel port";
              case OVERLOADED, OUT_OF_MEMORY ->
                  "TRYAGAIN overloaded: in-flight requests hold too much memory";
            }));
  }

  @Override
  public void malformed(ProtocolException error) {
    closeWith(Reply.error(error.reply()));
  }

  @Override
  public void readComplete() {}

  @Override
  public void inputEnded() {}

  @Override
  public void tick() {
    if (recheckUser()) {
      limitOutput();
    }
  }

  @Override
  public void closed() {
    subscriptions.clear();
    names.closed();
    clients.remove(this);
  }
}
