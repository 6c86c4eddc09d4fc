package io.flotilla.node.session;

import io.flotilla.statemachine.reply.Reply;
import java.util.HexFormat;
import java.util.Locale;

/** MONITOR's lines: every command as it is run, to every monitor. */
final class Monitor {
  /** The encoder cuts a status line before this. */
  private static final int MAX_LINE_CHARS = 32 << 10;

  private Monitor() {}

  /** Tells the monitors of a command that runs now. */
  static void feed(Session source, ClientRequest request) {
    if (!source.front().clients().monitors().isEmpty() && request.entry().monitored()) {
      feed(source.front(), source, Secrets.redacted(request));
    }
  }

  private static void feed(Front front, Session source, byte[][] argv) {
    Reply told = line(front.wallMillis(), source.connection().remote(), argv);
    for (Session monitor : front.clients().monitors()) {
      monitor.connection().loop().execute(() -> monitor.push(told));
    }
  }

  static Reply line(long nowMillis, String source, byte[][] argv) {
    StringBuilder line = new StringBuilder();
    line.append(String.format(Locale.ROOT, "%d.%06d", nowMillis / 1000, nowMillis % 1000 * 1000));
    line.append(" [0 ").append(source).append(']');
    for (int i = 0; i < argv.length && line.length() < MAX_LINE_CHARS; i++) {
      line.append(' ');
      quote(line, argv[i]);
    }
    return new Reply.Simple(line.toString());
  }

  /** About how long the arguments are in a line. */
  static long quotedBytes(byte[][] argv) {
    long bytes = 3L * argv.length;
    for (byte[] argument : argv) {
      for (byte b : argument) {
        bytes += b >= ' ' && b < 127 ? 1 : 4;
      }
    }
    return bytes;
  }

  /** Redis's notation of any bytes: printable ASCII in double quotes, the rest escaped. */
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
