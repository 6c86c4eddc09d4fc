package io.flotilla.node.session;

import io.flotilla.statemachine.reply.Reply;
import java.util.Locale;

/** MONITOR's lines: every command as it is run, to every monitor. */
final class Monitor {

  private Monitor() {}

  /** Tells the monitors of a command that runs now. */
  static void feed(Session source, ClientRequest request) {
    if (!source.front().clients().monitors().isEmpty() && request.entry().monitored()) {
      feed(source.front(), source, Secrets.redacted(request));
    }
  }

  private static void feed(Front front, Session source, byte[][] argv) {
    long now = front.wallMillis();
    StringBuilder line = new StringBuilder();
    line.append(String.format(Locale.ROOT, "%d.%06d", now / 1000, now % 1000 * 1000));
    line.append(" [0 ").append(source.connection().remote()).append(']');
    for (int i = 0; i < argv.length; i++) {
      line.append(' ');
      quote(line, argv[i]);
    }
    Reply told = new Reply.Simple(line.toString());
    for (Session monitor : front.clients().monitors()) {
      monitor.connection().loop().execute(() -> monitor.push(told));
    }
  }

  /** Redis's notation of any bytes: printable ASCII in double quotes, the rest escaped. */
  private static void quote(StringBuilder line, byte[] bytes) {
    line.append('"');
    for (byte b : bytes) {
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
            line.append(String.format(Locale.ROOT, "\\x%02x", b & 0xff));
          }
        }
      }
    }
    line.append('"');
  }
}
