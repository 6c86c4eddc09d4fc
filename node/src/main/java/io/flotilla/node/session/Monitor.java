package io.flotilla.node.session;

import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.reply.Reply;
import java.util.HexFormat;
import java.util.Locale;

/** Formats each executed command and sends it to all MONITOR clients. */
final class Monitor {
  /** The encoder truncates a status line below this length. */
  private static final int MAX_LINE_CHARS = 32 << 10;

  private Monitor() {}

  /** Sends a command that is about to run to the monitors. */
  static void feed(Session source, ClientRequest request) {
    if (source.context().clients().isMonitored() && request.entry().monitored()) {
      feed(
          source,
          databaseOf(source, request),
          request.entry().command().redacted(request.arguments()));
    }
  }

  /** As in Redis, SELECT is shown with the database that it selects. */
  private static int databaseOf(Session source, ClientRequest request) {
    int selected =
        source.isPlain() && PlainTransactionRoute.isSelect(request.entry())
            ? DatabaseArguments.parse(request.arguments()[1])
            : -1;
    return selected < 0 ? request.database() : selected;
  }

  static void feed(Session source, int database, byte[][] argv) {
    SessionContext context = source.context();
    Reply.Simple line = line(context.wallMicros(), database, source.connection().remote(), argv);
    show(context, line, line.text().length());
  }

  /** Sends a line, which counts as this much text, to the monitors of this and other nodes. */
  static void show(SessionContext context, Reply.Simple line, long textBytes) {
    RemoteMonitors remote = context.clients().remoteMonitors();
    if (remote != null) {
      remote.show(line.text());
    }
    for (Session monitor : context.clients().monitors()) {
      monitor.monitorLines().add(line, textBytes);
    }
  }

  /** Disconnects all monitors of this node's commands, because a line was lost. */
  static void disconnectAll(SessionContext context, String cause) {
    RemoteMonitors remote = context.clients().remoteMonitors();
    if (remote != null) {
      remote.disconnect();
    }
    context.clients().monitors().forEach(monitor -> monitor.disconnectMonitor(cause));
  }

  /** Formats a command. */
  static Reply.Simple line(long nowMicros, int database, String source, byte[][] argv) {
    StringBuilder line = new StringBuilder();
    line.append(
        String.format(Locale.ROOT, "%d.%06d", nowMicros / 1_000_000, nowMicros % 1_000_000));
    line.append(" [").append(database).append(' ').append(source).append(']');
    for (int i = 0; i < argv.length && line.length() < MAX_LINE_CHARS; i++) {
      line.append(' ');
      quote(line, argv[i]);
    }
    return new Reply.Simple(line.toString());
  }

  /** The approximate length of the arguments in a line. */
  static long quotedBytes(byte[][] argv) {
    long bytes = 3L * argv.length;
    for (byte[] argument : argv) {
      for (byte b : argument) {
        bytes += b >= ' ' && b < 127 ? 1 : 4;
      }
    }
    return bytes;
  }

  /** Quotes bytes as Redis does: printable ASCII in double quotes, the rest escaped. */
  private static void quote(StringBuilder line, byte[] bytes) {
    line.append('"');
    for (int i = 0; i < bytes.length && line.length() < MAX_LINE_CHARS; i++) {
      byte b = bytes[i];
      switch (b) {
        case '\\', '"' -> line.append('\\').append((char) b);
        case '\n' -> line.append("\\n");
        case '\r' -> line.append("\\r");
        case '\t' -> line.append("\\t");
        case 7 -> line.append("\\a");
        case '\b' -> line.append("\\b");
        default -> {
          if (b >= ' ' && b < 127) {
            line.append((char) b);
          } else {
            HexFormat.of().toHexDigits(line.append("\\x"), b);
          }
        }
      }
    }
    line.append('"');
  }
}
