package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.Flag.ADMIN;
import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.NOSCRIPT;
import static io.flotilla.statemachine.command.Flag.STALE;

import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** CLIENT: connections, one's own and others'. */
final class ClientCommands {
  static final List<Row> CONTAINER =
      List.of(
          Row.container("CLIENT")
              .summary("A container for client connection commands.")
              .since("2.4.0")
              .complexity("Depends on subcommand."));

  static final List<Row> ROWS =
      List.of(
          own(
              "CLIENT CACHING <YES | NO>",
              "6.0.0",
              "Instructs the server whether to track the keys in the next request."),
          own("CLIENT GETNAME", "2.6.9", "Returns the name of the connection."),
          own(
              "CLIENT GETREDIR",
              "6.0.0",
              "Returns the client ID to which the connection's tracking notifications are redirected."),
          Row.node("CLIENT HELP")
              .summary("Returns helpful text about the different subcommands.")
              .since("5.0.0")
              .complexity("O(1)")
              .flags(LOADING, STALE),
          own("CLIENT ID", "5.0.0", "Returns the unique client ID of the connection."),
          own("CLIENT INFO", "6.2.0", "Returns information about the connection.")
              .tips("nondeterministic_output"),
          admin(
              "CLIENT KILL <ip:port | filter> [value ...]",
              "2.4.0",
              "Terminates open connections."),
          admin(
                  "CLIENT LIST [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]] [filter value [filter value ...]]",
                  "2.4.0",
                  "Lists open connections.")
              .tips("nondeterministic_output"),
          admin(
              "CLIENT NO-EVICT <ON | OFF>",
              "7.0.0",
              "Sets the client eviction mode of the connection."),
          own(
              "CLIENT NO-TOUCH <ON | OFF>",
              "7.2.0",
              "Controls whether commands sent by the client affect the LRU/LFU of accessed keys."),
          admin("CLIENT PAUSE timeout [WRITE | ALL]", "3.0.0", "Suspends commands processing."),
          own(
              "CLIENT REPLY <ON | OFF | SKIP>",
              "3.2.0",
              "Instructs the server whether to reply to commands."),
          own(
                  "CLIENT SETINFO <LIB-NAME libname | LIB-VER libver>",
                  "7.2.0",
                  "Sets information specific to the client or connection.")
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          own("CLIENT SETNAME connection-name", "2.6.9", "Sets the connection name.")
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          own(
              "CLIENT TRACKING <ON | OFF> [option ...]",
              "6.0.0",
              "Controls server-assisted client-side caching for the connection."),
          own(
              "CLIENT TRACKINGINFO",
              "6.2.0",
              "Returns information about server-assisted client-side caching for the connection."),
          admin(
              "CLIENT UNBLOCK client-id [TIMEOUT | ERROR]",
              "5.0.0",
              "Unblocks a client blocked by a blocking command from a different connection."),
          admin("CLIENT UNPAUSE", "6.2.0", "Resumes processing commands from paused clients."));

  private static final Reply BAD_NAME =
      Reply.error("ERR Client names cannot contain spaces, newlines or special characters.");

  /** ACL LOG, SLOWLOG and CLIENT LIST copy a client's name and library for each entry. */
  private static final int MAX_NAME_BYTES = 4096;

  private static final Reply NAME_TOO_LONG =
      Reply.error(
          "ERR a client name, lib-name or lib-ver may have at most " + MAX_NAME_BYTES + " bytes");

  private static Row own(String reference, String since, String summary) {
    return Row.node(reference)
        .since(since)
        .summary(summary)
        .complexity("O(1)")
        .flags(NOSCRIPT, LOADING, STALE);
  }

  private static Row admin(String reference, String since, String summary) {
    return own(reference, since, summary).flags(ADMIN);
  }

  static void bind(Bindings bindings) {
    bindings
        .inTurn(
            "client|getname",
            Words.prompt((session, argv) ->
                session.client().name().length == 0
                    ? Reply.NIL
                    : Reply.bulk(session.client().name())))
        .atOnce("client|id", Words.prompt((session, argv) -> Reply.integer(session.id())))
        .inTurn(
            "client|no-evict",
            Words.prompt((session, argv) -> onOff(argv[2], session.client()::noEvict)))
        .inTurn(
            "client|no-touch",
            Words.prompt((session, argv) -> onOff(argv[2], session.client()::noTouch)))
        .inTurn("client|pause", Words.prompt(ClientCommands::pause))
        .inTurn("client|reply", Words.prompt(ClientCommands::reply))
        .inTurn("client|setinfo", Words.prompt(ClientCommands::setInfo))
        .inTurn("client|setname", Words.prompt(ClientCommands::setName))
        .inTurn(
            "client|unpause",
            Words.prompt((session, argv) -> {
              session.front().clients().unpause();
              return Reply.OK;
            }));
  }

  /** Redis's rule: printable ASCII without spaces. */
  private static boolean isName(byte[] name) {
    for (byte b : name) {
      if (b < '!' || b > '~') {
        return false;
      }
    }
    return true;
  }

  private static Reply onOff(byte[] word, java.util.function.Consumer<Boolean> setting) {
    switch (Words.upper(word)) {
      case "ON" -> setting.accept(true);
      case "OFF" -> setting.accept(false);
      default -> {
        return Errors.SYNTAX;
      }
    }
    return Reply.OK;
  }

  /** The error for this client name; null if it is valid. */
  static @Nullable Reply nameError(byte[] name) {
    if (name.length > MAX_NAME_BYTES) {
      return NAME_TOO_LONG;
    }
    return isName(name) ? null : BAD_NAME;
  }

  private static Reply setName(Session session, byte[][] argv) {
    Reply error = nameError(argv[2]);
    if (error != null) {
      return error;
    }
    session.client().name(argv[2]);
    return Reply.OK;
  }

  private static Reply setInfo(Session session, byte[][] argv) {
    String option = Ascii.text(argv[2]);
    String attribute = option.toLowerCase(java.util.Locale.ROOT);
    if (!attribute.equals("lib-name") && !attribute.equals("lib-ver")) {
      return Reply.error("ERR Unrecognized option '" + option + "'");
    }
    if (argv[3].length > MAX_NAME_BYTES) {
      return NAME_TOO_LONG;
    }
    if (!isName(argv[3])) {
      return Reply.error(
          "ERR " + attribute + " cannot contain spaces, newlines or special characters.");
    }
    if (attribute.equals("lib-name")) {
      session.client().libraryName(Ascii.text(argv[3]));
    } else {
      session.client().libraryVersion(Ascii.text(argv[3]));
    }
    return Reply.OK;
  }

  private static Reply reply(Session session, byte[][] argv) {
    switch (Words.upper(argv[2])) {
      case "ON" -> session.mute(false);
      case "OFF" -> session.mute(true);
      case "SKIP" -> session.muteNext();
      default -> {
        return Errors.SYNTAX;
      }
    }
    return Reply.OK; // the session keeps it to itself unless replies are on
  }

  private static Reply pause(Session session, byte[][] argv) {
    boolean all = true;
    if (argv.length == 4) {
      switch (Words.upper(argv[3])) {
        case "WRITE" -> all = false;
        case "ALL" -> all = true;
        default -> {
          return Reply.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
        }
      }
    } else if (argv.length > 4) {
      return Errors.SYNTAX;
    }
    Long millis = Words.integer(argv[2]);
    if (millis == null) {
      return Reply.error("ERR timeout is not an integer or out of range");
    }
    if (millis < 0) {
      return Reply.error("ERR timeout is negative");
    }
    long now = session.front().wallMillis();
    if (millis > Long.MAX_VALUE - now) {
      return Reply.error("ERR timeout is out of range");
    }
    session.front().clients().pause(now, now + millis, all);
    return Reply.OK;
  }
}
