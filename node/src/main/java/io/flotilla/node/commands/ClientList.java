package io.flotilla.node.commands;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.clusterwide.PeerQueries.Request;
import io.flotilla.node.clusterwide.Unconfirmed;
import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientState;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * CLIENT LIST, CLIENT INFO and CLIENT KILL. At the cluster port they cover all clients of this
 * node, and at the plain port the plain clients of all nodes.
 *
 * <p>Features add their own fields through {@link io.flotilla.node.session.SessionFeature#describe}
 * and their own filters through {@link Bindings#clientFilter}.
 */
public final class ClientList {
  private static final Reply NO_SUCH_CLIENT = Reply.error("ERR No such client");
  private static final String TOO_LARGE =
      "OOM the list of clients is larger than the memory that is free now; select fewer clients";

  private ClientList() {}

  static void bind(Bindings bindings, PeerQueries queries) {
    queries.serveNow(Query.CLIENT_LIST, request -> List.of(list(request)));
    queries.serveNow(Query.CLIENT_KILL, request -> List.of(PeerQueries.element(kill(request))));
    bindings
        .inOrder(
            "client|info",
            CommandUtils.prompt((session, argv) -> verbatim(callerLine(session, argv) + "\n")))
        .inOrder(
            "client|list", queries.command(Query.CLIENT_LIST, (argv, answers) -> joined(answers)))
        .inOrder(
            "client|kill",
            (NodeCommand.Async)
                (session, argv, callback) ->
                    queries.askAllNamingSilent(
                        session,
                        Query.CLIENT_KILL,
                        argv,
                        (answers, silent) -> killed(argv, answers, silent),
                        callback));
  }

  /** Returns the clients of this node that a command covers. */
  private static List<Session> covered(Request request) {
    return request.context().clients().all().stream().filter(request::covers).toList();
  }

  private static boolean isCaller(Session client, Request request) {
    Session caller = request.caller();
    return caller != null && caller.id() == client.id();
  }

  // ------------------------------------------------------------------ LIST and INFO

  private static byte[] list(Request request) {
    Predicate<Session> filter = ClientSelector.forList(request);
    List<byte[]> lines = new ArrayList<>();
    long bytes = 0;
    for (Session each : covered(request)) {
      if (filter.test(each)) {
        String line = isCaller(each, request) ? callerLine(each, request.argv()) : line(each);
        lines.add(Ascii.bytes(line + "\n"));
        bytes += line.length();
        if (!request.context().pool().hasRoomForCopy(2 * bytes)) {
          throw new CommandException(TOO_LARGE);
        }
      }
    }
    return concatenated(lines);
  }

  private static Reply joined(List<List<byte[]>> answers) {
    return new Reply.Verbatim("txt", concatenated(answers.stream().map(List::getFirst).toList()));
  }

  private static byte[] concatenated(List<byte[]> parts) {
    if (parts.size() == 1) {
      return parts.getFirst();
    }
    ByteBuffer all = ByteBuffer.allocate(parts.stream().mapToInt(part -> part.length).sum());
    parts.forEach(all::put);
    return all.array();
  }

  /** Each char represents one byte, because user names are binary strings. */
  private static Reply verbatim(String lines) {
    return new Reply.Verbatim("txt", lines.getBytes(StandardCharsets.ISO_8859_1));
  }

  /**
   * Returns the request's size as an array of bulk strings; Redis counts the running request too.
   */
  private static long requestBytes(byte[][] argv) {
    long bytes = headerBytes(argv.length);
    for (byte[] argument : argv) {
      bytes += headerBytes(argument.length) + argument.length + 2;
    }
    return bytes;
  }

  private static int headerBytes(int number) {
    return 1 + Integer.toString(number).length() + 2;
  }

  /** Formats a client as CLIENT LIST shows it to other clients. */
  public static String line(Session session) {
    return description(session, 0).toString();
  }

  /** Formats the client whose request is running. */
  private static String callerLine(Session session, byte[][] argv) {
    return description(session, requestBytes(argv))
        .set("argv-mem", Arrays.stream(argv).mapToLong(each -> each.length).sum())
        .toString();
  }

  static ClientDescription description(Session session, long runningBytes) {
    ClientState client = session.client();
    var connection = session.connection();
    long input = connection.inputBytes() + runningBytes;
    long output = connection.outputBytes();
    ClientDescription line =
        new ClientDescription()
            .set("id", session.id())
            .set("addr", connection.remote())
            .set("laddr", connection.local())
            .set("fd", connection.fileDescriptor())
            .set("name", Ascii.text(client.name()))
            .set("age", client.ageSeconds())
            .set("idle", client.idleSeconds())
            .set("flags", "")
            .set("db", client.database())
            .set("sub", 0)
            .set("psub", 0)
            .set("ssub", 0)
            .set("multi", client.queuedCommands())
            .set("qbuf", input)
            .set("qbuf-free", 0)
            .set("argv-mem", 0)
            .set("multi-mem", client.queuedBytes())
            .set("rbs", 0)
            .set("rbp", 0)
            .set("obl", 0)
            .set("oll", output > 0 ? 1 : 0)
            .set("omem", output)
            .set("tot-mem", session.heldBytes() + runningBytes)
            .set("events", "r")
            .set("cmd", client.lastCommand())
            .set("user", "default")
            .set("redir", -1)
            .set("resp", client.protocol().version())
            .set("lib-name", client.libraryName())
            .set("lib-ver", client.libraryVersion())
            .set("tot-net-in", connection.bytesIn())
            .set("tot-net-out", connection.bytesOut())
            .set("tot-cmds", session.requests() - (runningBytes > 0 ? 1 : 0))
            .set("read-events", connection.reads())
            .set("watch", client.watchedKeys());
    flag(line, client.isPaused(), 'b');
    flag(line, client.isMonitoring(), 'O');
    flag(line, client.type() == ClientType.REPLICA, 'S');
    flag(line, client.queuedCommands() >= 0, 'x');
    flag(line, client.isReadOnly(), 'r');
    flag(line, client.isNoEvict(), 'e');
    flag(line, client.isNoTouch(), 'T');
    session.describe(line);
    return line;
  }

  private static void flag(ClientDescription line, boolean value, char letter) {
    if (value) {
      line.flag(letter);
    }
  }

  // ------------------------------------------------------------------ KILL

  /** Closes the selected clients of this node and returns their number. */
  private static int kill(Request request) {
    byte[][] argv = request.argv();
    Predicate<Session> filter =
        argv.length == 3
            ? each -> each.connection().remote().equals(Ascii.text(argv[2]))
            : ClientSelector.forKill(request);
    int killed = 0;
    for (Session each : covered(request)) {
      if (filter.test(each)) {
        if (isCaller(each, request)) {
          each.closeAfterReply();
        } else {
          each.kill();
        }
        killed++;
      }
    }
    return killed;
  }

  private static Reply killed(byte[][] argv, List<List<byte[]>> answers, Set<String> silent) {
    long killed = PeerQueries.sum(answers, 0);
    if (!silent.isEmpty() && !(killed > 0 && selectsOneClient(argv))) {
      return Unconfirmed.error("clients killed: " + killed, silent, "have matching clients");
    }
    if (argv.length == 3) {
      return killed == 0 ? NO_SUCH_CLIENT : Reply.OK;
    }
    return Reply.integer(killed);
  }

  private static boolean selectsOneClient(byte[][] argv) {
    return argv.length == 3
        || (argv.length == 4 && Set.of("ID", "ADDR").contains(CommandUtils.upper(argv[2])));
  }
}
