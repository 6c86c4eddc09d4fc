package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.NO_AUTH;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.ClientNames;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.HelloArguments;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Objects;

/** Connection commands: handshake, authentication, read mode and disconnect. */
final class ConnectionCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.node("PING [message]")
              .summary("Returns the server's liveliness response.")
              .complexity("O(1)")
              .flags(FAST)
              .tips("request_policy:all_shards", "response_policy:all_succeeded"),
          CommandSpec.node("ECHO message")
              .summary("Returns the given string.")
              .complexity("O(1)")
              .flags(LOADING, STALE, FAST),
          CommandSpec.node("HELLO [protover [AUTH username password] [SETNAME clientname]]")
              .secrets((argv, index) -> true)
              .summary("Handshakes with the server.")
              .since("6.0.0")
              .complexity("O(1)")
              .flags(NOSCRIPT, LOADING, STALE, FAST, NO_AUTH, ALLOW_BUSY),
          CommandSpec.node("AUTH [username] password")
              .secrets((argv, index) -> true)
              .summary("Authenticates the connection.")
              .complexity("O(N) where N is the number of passwords defined for the user")
              .flags(NOSCRIPT, LOADING, STALE, FAST, NO_AUTH, ALLOW_BUSY),
          CommandSpec.node("SELECT index")
              .summary("Changes the selected database.")
              .complexity("O(1)")
              .flags(LOADING, STALE, FAST),
          CommandSpec.node("QUIT")
              .traits(CommandTrait.NEVER_QUEUED)
              .arity(-1)
              .summary("Closes the connection.")
              .complexity("O(1)")
              .flags(NOSCRIPT, LOADING, STALE, FAST, NO_AUTH, ALLOW_BUSY),
          CommandSpec.node("RESET")
              .traits(CommandTrait.NEVER_QUEUED)
              .summary("Resets the connection.")
              .since("6.2.0")
              .complexity("O(1)")
              .flags(NOSCRIPT, LOADING, STALE, FAST, NO_AUTH, ALLOW_BUSY));

  static final List<CommandSpec> CLUSTER_SPECS =
      List.of(
          CommandSpec.node("READONLY")
              .summary("Enables read-only queries for a connection to a replica of a shard.")
              .since("3.0.0")
              .complexity("O(1)")
              .flags(FAST, LOADING, STALE),
          CommandSpec.node("READWRITE")
              .summary("Disables reads from replicas for the connection.")
              .since("3.0.0")
              .complexity("O(1)")
              .flags(FAST, LOADING, STALE),
          CommandSpec.node("ASKING")
              .summary("Signals that the next command follows an -ASK redirect.")
              .since("3.0.0")
              .complexity("O(1)")
              .flags(FAST));

  private static final Reply WRONG_PASSWORD =
      Reply.error("WRONGPASS invalid username-password pair or user is disabled.");
  private static final Reply NO_PASSWORD =
      Reply.error(
          "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is"
              + " correct?");
  private static final Reply NOT_AUTHENTICATED =
      Reply.error(
          "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass>"
              + " option can be used to authenticate the client and select the RESP protocol version at the same time");
  private static final Reply.Simple RESET = new Reply.Simple("RESET");

  private final NodeInfo nodeInfo;

  private ConnectionCommands(NodeInfo nodeInfo) {
    this.nodeInfo = nodeInfo;
  }

  static void bind(Bindings bindings, NodeInfo nodeInfo) {
    ConnectionCommands commands = new ConnectionCommands(nodeInfo);
    bindings
        .immediate("ping", CommandUtils.prompt(ConnectionCommands::ping))
        .immediate("echo", CommandUtils.prompt((session, argv) -> Reply.bulk(argv[1])))
        .inOrder("hello", CommandUtils.prompt(commands::hello))
        .beforeExec(
            "hello",
            (session, queued, limits) -> {
              byte[] name = HelloArguments.parse(queued.arguments()).name();
              if (name != null) {
                ClientNames.reserveAhead(session, "name", name);
              }
            })
        .inOrder("auth", CommandUtils.prompt(ConnectionCommands::auth))
        .immediate("select", CommandUtils.prompt(ConnectionCommands::select))
        .inOrder("quit", CommandUtils.prompt(ConnectionCommands::quit))
        .inOrder("reset", CommandUtils.prompt(ConnectionCommands::reset))
        .immediate("readonly", CommandUtils.prompt((session, argv) -> readOnly(session, true)))
        .immediate("readwrite", CommandUtils.prompt((session, argv) -> readOnly(session, false)))
        .immediate("asking", CommandUtils.prompt((session, argv) -> Reply.OK));
  }

  private static Reply ping(Session session, byte[][] argv) {
    if (session.client().type() == ClientType.PUBSUB
        && session.client().protocol() == Protocol.RESP2
        && argv.length
            <= 2) { // formatted as a message, since a RESP2 subscriber expects nothing else
      return Reply.array(
          Reply.bulk("pong"), argv.length == 2 ? Reply.bulk(argv[1]) : Reply.EMPTY_BULK);
    }
    return switch (argv.length) {
      case 1 -> Reply.PONG;
      case 2 -> Reply.bulk(argv[1]);
      default -> RedisErrors.wrongArity("ping");
    };
  }

  private static Reply select(Session session, byte[][] argv) {
    Arguments arguments = new Arguments(argv);
    try {
      if (session.isPlain()) {
        session.client().database(DatabaseArguments.require(arguments, 1));
      } else if (arguments.integer(1) != 0) {
        return Reply.error("ERR SELECT is not allowed in cluster mode");
      }
      return Reply.OK;
    } catch (CommandException e) {
      return e.reply();
    }
  }

  private static Reply quit(Session session, byte[][] argv) {
    session.closeAfterReply();
    return Reply.OK;
  }

  private static Reply reset(Session session, byte[][] argv) {
    session.reset();
    return RESET;
  }

  private static Reply readOnly(Session session, boolean value) {
    session.readReplicas(value);
    return Reply.OK;
  }

  private static Reply auth(Session session, byte[][] argv) {
    if (argv.length > 3) {
      return RedisErrors.SYNTAX;
    }
    if (argv.length == 2) {
      if (session.context().registry().authenticator().isWithoutPassword(session.context())) {
        return NO_PASSWORD;
      }
      return authenticate(session, Ascii.bytes("default"), argv[1]);
    }
    return authenticate(session, argv[1], argv[2]);
  }

  private static Reply authenticate(Session session, byte[] user, byte[] password) {
    return session.context().registry().authenticator().authenticate(session, user, password)
        ? Reply.OK
        : WRONG_PASSWORD;
  }

  private Reply hello(Session session, byte[][] argv) {
    HelloArguments hello;
    try {
      hello = HelloArguments.parse(argv);
    } catch (CommandException e) {
      return e.reply();
    }
    Protocol protocol = Objects.requireNonNullElse(hello.protocol(), session.client().protocol());
    byte[] name = hello.name();
    byte[] user = hello.user();
    byte[] password = hello.password();
    if (user != null && password != null) {
      Reply authReply = authenticate(session, user, password);
      if (authReply instanceof Reply.Error) {
        return authReply;
      }
    }
    if (!session.isAuthenticated()) {
      return NOT_AUTHENTICATED;
    }
    if (name != null) {
      Reply noMemory = ClientNames.reserve(session, "name", name);
      if (noMemory != null) {
        return noMemory;
      }
      session.client().name(name);
    }
    session.client().protocol(protocol);
    boolean isMaster =
        session.isPlain()
            || !session.context().router().table().led().isEmpty()
            || nodeInfo.replicas().isEmpty();
    return new Reply.Map(
        List.of(
            Reply.bulk("server"), Reply.bulk("redis"),
            Reply.bulk("version"), Reply.bulk(CommandUtils.redisVersion(session.context())),
            Reply.bulk("proto"), Reply.integer(protocol.version()),
            Reply.bulk("id"), Reply.integer(session.id()),
            Reply.bulk("mode"), Reply.bulk(CommandUtils.redisMode(session)),
            Reply.bulk("role"),
                Reply.bulk(
                    isMaster && ClientPort.of(session) != ClientPort.REPLICA
                        ? "master"
                        : "replica"),
            Reply.bulk("modules"), BuiltInModules.list(session.context())));
  }
}
