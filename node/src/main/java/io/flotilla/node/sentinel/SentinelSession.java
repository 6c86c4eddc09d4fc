package io.flotilla.node.sentinel;

import static io.flotilla.node.sentinel.SentinelReplies.help;
import static io.flotilla.node.sentinel.SentinelReplies.lowerCase;
import static io.flotilla.node.sentinel.SentinelReplies.wrongArity;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.resp.ProtocolException;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One client of the Sentinel port: its login, protocol and subscriptions, and the commands that
 * change them. Every command is answered at once. Confined to the connection's loop, except for
 * {@link #publish}.
 */
final class SentinelSession implements ConnectionHandler {
  /** A client with more unread replies is disconnected. The largest reply has half this size. */
  static final long MAX_OUTPUT_BYTES = 1 << 20;

  /** A client that leaves replies unread for this many ticks, about 10 s, is disconnected. */
  private static final int MAX_STALLED_TICKS = 100;

  private static final Reply WRONG_PASSWORD =
      Reply.error("WRONGPASS invalid username-password pair or user is disabled.");
  private static final Reply BAD_NAME =
      Reply.error("ERR Client names cannot contain spaces, newlines or special characters.");

  /** Each command with Redis's arity: the number of words, or the negated minimum. */
  private static final Map<String, Integer> ARITIES =
      Map.ofEntries(
          Map.entry("auth", -2),
          Map.entry("client", -2),
          Map.entry("hello", -1),
          Map.entry("info", -1),
          Map.entry("ping", -1),
          Map.entry("psubscribe", -2),
          Map.entry("publish", 3),
          Map.entry("punsubscribe", -1),
          Map.entry("quit", -1),
          Map.entry("role", 1),
          Map.entry("sentinel", -2),
          Map.entry("subscribe", -2),
          Map.entry("unsubscribe", -1));

  private static final Set<String> BEFORE_LOGIN = Set.of("auth", "hello", "quit");
  private static final Set<String> WHILE_SUBSCRIBED =
      Set.of("subscribe", "psubscribe", "unsubscribe", "punsubscribe", "ping", "quit");

  private final Connection connection;
  private final long id;
  private final @Nullable String password;
  private final SentinelCommands commands;
  private final Consumer<SentinelSession> onClose;
  private final SentinelSubscriptions subscriptions = new SentinelSubscriptions();
  private Protocol protocol = Protocol.RESP2;
  private boolean authenticated;
  private String clientName = "";

  SentinelSession(
      Connection connection,
      long id,
      @Nullable String password,
      SentinelCommands commands,
      Consumer<SentinelSession> onClose) {
    this.connection = connection;
    this.id = id;
    this.password = password;
    this.commands = commands;
    this.onClose = onClose;
    this.authenticated = password == null;
  }

  @Override
  public void request(byte[][] argv, long cost) {
    String name = lowerCase(argv[0]);
    if (name.equals("post") || name.equals("host:")) {
      connection.abort(); // As in Redis: a web page must not be able to send commands.
      return;
    }
    Reply rejection = rejection(name, argv);
    if (rejection != null) {
      reply(rejection);
    } else {
      execute(name, argv);
    }
    connection.releaseRequest(cost);
    limitOutput();
  }

  private @Nullable Reply rejection(String name, byte[][] argv) {
    Integer arity = ARITIES.get(name);
    if (arity == null) {
      return ErrorReplies.unknownCommand(argv);
    }
    if (arity > 0 ? argv.length != arity : argv.length < -arity) {
      return wrongArity(name);
    }
    if (!authenticated && !BEFORE_LOGIN.contains(name)) {
      return Reply.error("NOAUTH Authentication required.");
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

  private void execute(String name, byte[][] argv) {
    List<String> arguments = Stream.of(argv).skip(1).map(Ascii::text).toList();
    switch (name) {
      case "auth" -> reply(auth(argv));
      case "client" -> reply(client(argv));
      case "hello" -> reply(hello(argv));
      case "info" -> reply(commands.info(arguments));
      case "ping" -> reply(ping(argv));
      case "publish" ->
          reply(Reply.error("ERR Only HELLO messages are accepted by Sentinel instances."));
      case "quit" -> closeWith(Reply.OK);
      case "role" -> reply(commands.role());
      case "sentinel" -> reply(commands.sentinel(argv));
      case "subscribe", "psubscribe" ->
          subscriptions.subscribe(arguments, name.startsWith("p")).forEach(this::reply);
      case "unsubscribe", "punsubscribe" ->
          subscriptions.unsubscribe(arguments, name.startsWith("p")).forEach(this::reply);
      default -> throw new AssertionError(name + " has an arity but no implementation");
    }
  }

  private boolean isInSubscriberMode() {
    return protocol == Protocol.RESP2 && !subscriptions.isEmpty();
  }

  private Reply ping(byte[][] argv) {
    if (argv.length > 2) {
      return wrongArity("ping");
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
    return logIn(argv.length == 2 ? "default" : Ascii.text(argv[1]), argv[argv.length - 1])
        ? Reply.OK
        : WRONG_PASSWORD;
  }

  private boolean logIn(String user, byte[] attempt) {
    if (!user.equals("default")
        || (password != null
            && !MessageDigest.isEqual(attempt, password.getBytes(StandardCharsets.UTF_8)))) {
      return false;
    }
    authenticated = true;
    connection.authenticated(true);
    return true;
  }

  private Reply hello(byte[][] argv) {
    Protocol requested = protocol;
    if (argv.length > 1) {
      if (!Integers.isStrict(argv[1])) {
        return Reply.error("ERR Protocol version is not an integer or out of range");
      }
      long version = Integers.parseStrict(argv[1]);
      if (version != 2 && version != 3) {
        return Reply.error("NOPROTO unsupported protocol version");
      }
      requested = version == 2 ? Protocol.RESP2 : Protocol.RESP3;
    }
    int authAt = 0;
    String name = clientName;
    int at = 2;
    while (at < argv.length) {
      if (Ascii.equalsIgnoreCase(argv[at], "AUTH") && at + 2 < argv.length) {
        authAt = at;
        at += 3;
      } else if (Ascii.equalsIgnoreCase(argv[at], "SETNAME") && at + 1 < argv.length) {
        name = Ascii.text(argv[at + 1]);
        at += 2;
      } else {
        return Reply.error("ERR Syntax error in HELLO option '" + Ascii.text(argv[at]) + "'");
      }
    }
    if (!isValidName(name)) {
      return BAD_NAME;
    }
    if (authAt != 0 && !logIn(Ascii.text(argv[authAt + 1]), argv[authAt + 2])) {
      return WRONG_PASSWORD;
    }
    if (!authenticated) {
      return Reply.error(
          "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO"
              + " <proto> AUTH <user> <pass> option can be used to authenticate the client and select the"
              + " RESP protocol version at the same time");
    }
    clientName = name;
    protocol = requested;
    return commands.greeting(protocol, id);
  }

  private Reply client(byte[][] argv) {
    String subcommand = lowerCase(argv[1]);
    Reply wrongArity = wrongArity("client|" + subcommand);
    return switch (subcommand) {
      case "id" -> argv.length == 2 ? Reply.integer(id) : wrongArity;
      case "getname" ->
          argv.length != 2 ? wrongArity : clientName.isEmpty() ? Reply.NIL : Reply.bulk(clientName);
      case "setname" -> argv.length == 3 ? setName(Ascii.text(argv[2])) : wrongArity;
      // Libraries send their name and version, which no command of this port shows.
      case "setinfo" -> argv.length == 4 ? Reply.OK : wrongArity;
      case "help" ->
          help(
              "CLIENT",
              "GETNAME",
              "Returns the name of this connection.",
              "ID",
              "Returns the ID of this connection.",
              "SETINFO <attribute> <value>",
              "Accepted, but has no effect.",
              "SETNAME <name>",
              "Names this connection.");
      default -> ErrorReplies.unknownSubcommand(argv);
    };
  }

  private Reply setName(String name) {
    if (!isValidName(name)) {
      return BAD_NAME;
    }
    clientName = name;
    return Reply.OK;
  }

  private static boolean isValidName(String name) {
    return name.chars().allMatch(c -> c >= '!' && c <= '~');
  }

  /** Sends the messages to this client if it has subscribed to the channel. Thread-safe. */
  void publish(String channel, List<String> messages) {
    connection
        .loop()
        .execute(() -> {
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
    connection.reply(reply, protocol);
  }

  private void limitOutput() {
    long limit = authenticated ? MAX_OUTPUT_BYTES : RequestLimits.MAX_UNAUTHENTICATED_OUTPUT_BYTES;
    if (connection.outputBytes() > limit || connection.stalledTicks() > MAX_STALLED_TICKS) {
      connection.abort();
    }
  }

  @Override
  public void dropped(Drop reason) {
    reply(
        Reply.error(
            switch (reason) {
              case TOO_LARGE -> "ERR the request is too large for the Sentinel port";
              case OVERLOADED -> "TRYAGAIN overloaded: in-flight requests hold too much memory";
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
    limitOutput();
  }

  @Override
  public void closed() {
    subscriptions.clear();
    onClose.accept(this);
  }
}
