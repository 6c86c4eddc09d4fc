package io.flotilla.node.commands;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientState;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.util.function.Predicate;

/**
 * CLIENT LIST, CLIENT INFO and CLIENT KILL.
 *
 * <p>Features add their own fields through {@link io.flotilla.node.session.SessionFeature#describe}
 * and their own filters through {@link Bindings#clientFilter}.
 */
public final class ClientList {
  private static final Reply NO_SUCH_CLIENT = Reply.error("ERR No such client");

  private ClientList() {}

  static void bind(Bindings bindings) {
    bindings
        .inOrder(
            "client|info",
            CommandUtils.prompt(
                (session, argv) -> verbatim(line(session, requestBytes(argv)) + "\n")))
        .inOrder("client|kill", CommandUtils.prompt(ClientList::kill))
        .inOrder("client|list", CommandUtils.prompt(ClientList::list));
  }

  // ------------------------------------------------------------------ LIST and INFO

  private static Reply list(Session session, byte[][] argv) {
    Predicate<Session> filter;
    try {
      filter = ClientSelector.forList(session, argv);
    } catch (CommandException e) {
      return e.reply();
    }
    StringBuilder lines = new StringBuilder();
    for (Session each : session.context().clients().all()) {
      if (filter.test(each)) {
        lines.append(line(each, each.id() == session.id() ? requestBytes(argv) : 0)).append('\n');
      }
    }
    return verbatim(lines.toString());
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
    return line(session, 0);
  }

  /**
   * Formats a client for CLIENT LIST.
   *
   * @param runningBytes size in bytes of the running request, if this client is the caller
   */
  private static String line(Session session, long runningBytes) {
    return description(session, runningBytes).toString();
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
            .set("multi-mem", 0)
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
            .set("tot-net-out", connection.bytesOut());
    flag(line, client.isMonitoring(), 'O');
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

  private static Reply kill(Session session, byte[][] argv) {
    if (argv.length == 3) {
      String address = Ascii.text(argv[2]);
      for (Session each : session.context().clients().all()) {
        if (each.connection().remote().equals(address)) {
          close(each, session);
          return Reply.OK;
        }
      }
      return NO_SUCH_CLIENT;
    }
    Predicate<Session> filter;
    try {
      filter = ClientSelector.forKill(session, argv);
    } catch (CommandException e) {
      return e.reply();
    }
    int killed = 0;
    for (Session each : session.context().clients().all()) {
      if (filter.test(each)) {
        close(each, session);
        killed++;
      }
    }
    return Reply.integer(killed);
  }

  private static void close(Session target, Session caller) {
    if (target.id() == caller.id()) {
      caller.closeAfterReply();
    } else {
      target.kill();
    }
  }
}
