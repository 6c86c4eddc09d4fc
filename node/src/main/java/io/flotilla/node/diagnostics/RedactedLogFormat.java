package io.flotilla.node.diagnostics;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import io.flotilla.node.metrics.Sensitive;
import java.io.IOException;
import java.net.InetAddress;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.Collection;
import java.util.UUID;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.helpers.MessageFormatter;

/**
 * Formats a log event without the parts that can contain user data.
 *
 * <ul>
 *   <li>Libraries' events below WARN are dropped: they dump requests, headers and log entries.
 *   <li>An exception keeps its class and stack. Its message can quote any input, so it is kept only
 *       for I/O errors of the JDK or a socket, such as a full disk.
 *   <li>An argument is kept only if its type is known to describe the node and not its data. A
 *       string is such a type, so a statement must wrap user text in {@link Sensitive}.
 * </ul>
 */
final class RedactedLogFormat {
  static final String OMITTED = "(omitted)";

  private static final int MAX_MESSAGE_CHARS = 2_000;
  private static final int MAX_FRAMES = 30;
  private static final int MAX_CAUSES = 5;

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSX").withZone(ZoneOffset.UTC);

  /** The node's components, identifiers and cluster metadata, and Ratis's identifiers. */
  private static final Pattern DESCRIPTIVE_CLASS =
      Pattern.compile(
          "io\\.flotilla\\.(node\\..*|statemachine\\.(ids\\..*|metadata\\..*|bytes\\.SlotSet))"
              + "|org\\.apache\\.ratis\\.(protocol\\.\\w+Id|server\\.protocol\\.TermIndex.*"
              + "|server\\.impl\\.(RaftServerImpl|LeaderElection|LeaderStateImpl|Follower\\w+))");

  private static final Pattern JDK_CLASS = Pattern.compile("(java|jdk|sun)\\..*");
  private static final String SOCKET_ERROR = "io.netty.channel.unix.Errors$NativeIoException";
  private static final Pattern CONTROL = Pattern.compile("[\\p{Cc}\\p{Zl}\\p{Zp}]");

  private RedactedLogFormat() {}

  static boolean includes(ILoggingEvent event) {
    return event.getLevel().isGreaterOrEqual(Level.WARN)
        || event.getLoggerName().startsWith("io.flotilla.");
  }

  /** Returns one line, followed by the stack trace if there is one. */
  static String format(ILoggingEvent event) {
    Object[] arguments = event.getArgumentArray();
    String message =
        MessageFormatter.basicArrayFormat(
            event.getMessage(),
            arguments == null
                ? null
                : Arrays.stream(arguments).map(RedactedLogFormat::argument).toArray());
    String logger = event.getLoggerName();
    return String.format(
        "%s %-5s %s - %s\n%s",
        TIME.format(event.getInstant()),
        event.getLevel(),
        logger.substring(logger.lastIndexOf('.') + 1),
        oneLine(String.valueOf(message)),
        event.getThrowableProxy() instanceof ThrowableProxy thrown
            ? stackTrace(thrown.getThrowable())
            : "");
  }

  private static String argument(@Nullable Object value) {
    return switch (value) {
      case null -> "null";
      case Sensitive sensitive ->
          sensitive.value() instanceof Throwable thrown ? summary(thrown) : OMITTED;
      case Throwable thrown -> summary(thrown);
      case Collection<?> values ->
          values.stream().map(RedactedLogFormat::argument).toList().toString();
      default -> isDescriptive(value) ? value.toString() : OMITTED;
    };
  }

  private static boolean isDescriptive(Object value) {
    return value instanceof String
        || value instanceof Number
        || value instanceof Boolean
        || value instanceof Enum
        || value instanceof Path
        || value instanceof SocketAddress
        || value instanceof InetAddress
        || value instanceof Instant
        || value instanceof Duration
        || value instanceof UUID
        || DESCRIPTIVE_CLASS.matcher(value.getClass().getName()).matches();
  }

  static String stackTrace(Throwable thrown) {
    StringBuilder text = new StringBuilder();
    Throwable next = thrown;
    for (int i = 0; next != null && i < MAX_CAUSES; i++, next = next.getCause()) {
      text.append(i == 0 ? "" : "Caused by: ").append(summary(next)).append('\n');
      Arrays.stream(next.getStackTrace())
          .limit(MAX_FRAMES)
          .forEach(frame -> text.append("\tat ").append(frame).append('\n'));
    }
    return text.toString();
  }

  private static String summary(Throwable thrown) {
    String name = thrown.getClass().getName();
    String message = thrown.getMessage();
    if (message == null) {
      return name;
    }
    StackTraceElement[] stack = thrown.getStackTrace();
    boolean fromJdk = stack.length > 0 && JDK_CLASS.matcher(stack[0].getClassName()).matches();
    boolean describesHost =
        thrown instanceof VirtualMachineError
            || name.equals(SOCKET_ERROR)
            || (thrown instanceof IOException && thrown.getCause() == null && fromJdk);
    return name + ": " + (describesHost ? oneLine(message) : OMITTED);
  }

  private static String oneLine(String text) {
    return CONTROL
        .matcher(text.substring(0, Math.min(text.length(), MAX_MESSAGE_CHARS)))
        .replaceAll("?");
  }
}
