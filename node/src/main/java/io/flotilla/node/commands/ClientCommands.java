package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.clusterwide.ClientPause;
import io.flotilla.node.session.ClientNames;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;

/** The CLIENT subcommands, which inspect and control connections. */
final class ClientCommands {
  static final List<CommandSpec> CONTAINER =
      List.of(
          CommandSpec.container("CLIENT")
              .summary("A container for client connection commands.")
              .since("2.4.0")
              .complexity("Depends on subcommand."));

  static final List<CommandSpec> SPECS =
      List.of(
          spec(
              "CLIENT CACHING <YES | NO>",
              "6.0.0",
              "Instructs the server whether to track the keys in the next request."),
          spec(
                  "CLIENT CAPA capability [capability ...]",
                  "8.0.0",
                  "Declares capabilities of the client.")
              .level(FeatureLevel.REDIS_8)
              .flags(ALLOW_BUSY),
          spec("CLIENT GETNAME", "2.6.9", "Returns the name of the connection."),
          spec(
              "CLIENT GETREDIR",
              "6.0.0",
              "Returns the client ID to which the connection's tracking notifications are redirected."),
          CommandSpec.node("CLIENT HELP")
              .summary("Returns helpful text about the different subcommands.")
              .since("5.0.0")
              .complexity("O(1)")
              .flags(LOADING, STALE),
          spec("CLIENT ID", "5.0.0", "Returns the unique client ID of the connection."),
          spec("CLIENT INFO", "6.2.0", "Returns information about the connection.")
              .tips("nondeterministic_output"),
          adminSpec(
              "CLIENT KILL <ip:port | filter> [value ...]",
              "2.4.0",
              "Terminates open connections."),
          adminSpec(
                  "CLIENT LIST [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]] [filter value [filter value ...]]",
                  "2.4.0",
                  "Lists open connections.")
              .tips("nondeterministic_output"),
          adminSpec(
              "CLIENT NO-EVICT <ON | OFF>",
              "7.0.0",
              "Sets the client eviction mode of the connection."),
          spec(
              "CLIENT NO-TOUCH <ON | OFF>",
              "7.2.0",
              "Controls whether commands sent by the client affect the LRU/LFU of accessed keys."),
          adminSpec("CLIENT PAUSE timeout [WRITE | ALL]", "3.0.0", "Suspends commands processing."),
          spec(
              "CLIENT REPLY <ON | OFF | SKIP>",
              "3.2.0",
              "Instructs the server whether to reply to commands."),
          spec(
                  "CLIENT SETINFO <LIB-NAME libname | LIB-VER libver>",
                  "7.2.0",
                  "Sets information specific to the client or connection.")
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          spec("CLIENT SETNAME connection-name", "2.6.9", "Sets the connection name.")
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          spec(
                  "CLIENT TRACKING <ON | OFF> [option ...]",
                  "6.0.0",
                  "Controls server-assisted client-side caching for the connection.")
              .traits(CommandTrait.NEEDS_OPEN_CONNECTION),
          spec(
              "CLIENT TRACKINGINFO",
              "6.2.0",
              "Returns information about server-assisted client-side caching for the connection."),
          adminSpec(
              "CLIENT UNBLOCK client-id [TIMEOUT | ERROR]",
              "5.0.0",
              "Unblocks a client blocked by a blocking command from a different connection."),
          adminSpec("CLIENT UNPAUSE", "6.2.0", "Resumes processing commands from paused clients."));

  private static CommandSpec spec(String syntax, String since, String summary) {
    return CommandSpec.node(syntax)
        .since(since)
        .summary(summary)
        .complexity("O(1)")
        .flags(NOSCRIPT, LOADING, STALE);
  }

  private static CommandSpec adminSpec(String syntax, String since, String summary) {
    return spec(syntax, since, summary).flags(ADMIN);
  }

  static void bind(Bindings bindings, ClientPause pause) {
    bindings
        .inOrder("client|capa", CommandUtils.prompt(ClientCommands::capabilities))
        .inOrder(
            "client|getname",
            CommandUtils.prompt((session, argv) ->
                session.client().name().length == 0
                    ? Reply.NIL
                    : Reply.bulk(session.client().name())))
        .immediate("client|id", CommandUtils.prompt((session, argv) -> Reply.integer(session.id())))
        .inOrder(
            "client|no-evict",
            CommandUtils.prompt((session, argv) -> onOff(argv[2], session.client()::noEvict)))
        .inOrder(
            "client|no-touch",
            CommandUtils.prompt((session, argv) -> onOff(argv[2], session.client()::noTouch)))
        .inOrder(
            "client|pause",
            (NodeCommand.Async) (session, argv, callback) -> pause(pause, session, argv, callback))
        .inOrder("client|reply", CommandUtils.prompt(ClientCommands::reply))
        .inOrder("client|setinfo", CommandUtils.prompt(ClientCommands::setInfo))
        .inOrder("client|setname", CommandUtils.prompt(ClientCommands::setName))
        .beforeExec(
            "client|setname",
            (session, queued, limits) ->
                ClientNames.reserveAhead(session, "name", queued.arguments()[2]))
        .beforeExec(
            "client|setinfo",
            (session, queued, limits) ->
                ClientNames.reserveAhead(
                    session, infoAttribute(queued.arguments()), queued.arguments()[3]))
        .inOrder(
            "client|unpause",
            (NodeCommand.Async) (session, argv, callback) -> pause.end(session, callback));
  }

  /** As in Valkey, unknown capabilities are ignored. */
  private static Reply capabilities(Session session, byte[][] argv) {
    if (Arrays.stream(argv).skip(2).anyMatch(each -> Ascii.equalsIgnoreCase(each, "REDIRECT"))) {
      session.client().declareRedirectCapability();
    }
    return Reply.OK;
  }

  private static Reply onOff(byte[] arg, java.util.function.Consumer<Boolean> setting) {
    switch (CommandUtils.upper(arg)) {
      case "ON" -> setting.accept(true);
      case "OFF" -> setting.accept(false);
      default -> {
        return RedisErrors.SYNTAX;
      }
    }
    return Reply.OK;
  }

  private static Reply setName(Session session, byte[][] argv) {
    Reply error = ClientNames.error(argv[2]);
    error = error != null ? error : ClientNames.reserve(session, "name", argv[2]);
    if (error != null) {
      return error;
    }
    session.client().name(argv[2]);
    return Reply.OK;
  }

  private static String infoAttribute(byte[][] argv) {
    String option = Ascii.text(argv[2]);
    String attribute = option.toLowerCase(java.util.Locale.ROOT);
    if (!attribute.equals("lib-name") && !attribute.equals("lib-ver")) {
      throw new CommandException("ERR Unrecognized option '" + option + "'");
    }
    return attribute;
  }

  private static Reply setInfo(Session session, byte[][] argv) {
    String attribute;
    try {
      attribute = infoAttribute(argv);
    } catch (CommandException e) {
      return e.reply();
    }
    Reply error = ClientNames.error(attribute, argv[3]);
    error = error != null ? error : ClientNames.reserve(session, attribute, argv[3]);
    if (error != null) {
      return error;
    }
    if (attribute.equals("lib-name")) {
      session.client().libraryName(Ascii.text(argv[3]));
    } else {
      session.client().libraryVersion(Ascii.text(argv[3]));
    }
    return Reply.OK;
  }

  private static Reply reply(Session session, byte[][] argv) {
    switch (CommandUtils.upper(argv[2])) {
      case "ON" -> session.mute(false);
      case "OFF" -> session.mute(true);
      case "SKIP" -> session.muteNext();
      default -> {
        return RedisErrors.SYNTAX;
      }
    }
    return Reply.OK; // the session suppresses this reply unless replies are on
  }

  private static void pause(
      ClientPause pause, Session session, byte[][] argv, ReplyCallback callback) {
    String mode = argv.length == 4 ? CommandUtils.upper(argv[3]) : "ALL";
    Reply timeoutError = CommandUtils.timeoutError(session.context(), argv[2]);
    if (argv.length > 4) {
      callback.complete(ErrorReplies.tooManyArguments(argv));
    } else if (!mode.equals("ALL") && !mode.equals("WRITE")) {
      callback.complete(Reply.error("ERR CLIENT PAUSE mode must be WRITE or ALL"));
    } else if (timeoutError != null) {
      callback.complete(timeoutError);
    } else {
      pause.start(session, Integers.parseStrict(argv[2]), mode.equals("ALL"), callback);
    }
  }
}
