package io.flotilla.node.diagnostics;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * Keeps the most recent log lines in memory, redacted by {@link RedactedLogFormat}.
 *
 * <p>It is attached in code, so that it also works with an operator's own Logback configuration.
 * Debug lines have a separate limit, so that they cannot displace warnings. Thread-safe.
 */
public final class RecentLog extends UnsynchronizedAppenderBase<ILoggingEvent> {
  /** About 3,000 lines, and under 1% of the smallest heap. */
  static final int MAX_CHARS = 384 << 10;

  static final int MAX_DEBUG_CHARS = 128 << 10;

  private static final String NAME = "FLOTILLA_RECENT";

  private final Lines regular = new Lines(MAX_CHARS);
  private final Lines debug = new Lines(MAX_DEBUG_CHARS);
  private long sequence;

  private record Line(long sequence, String text) {}

  private static final class Lines {
    private final ArrayDeque<Line> lines = new ArrayDeque<>();
    private int freeChars;

    Lines(int maxChars) {
      freeChars = maxChars;
    }

    void add(Line line) {
      lines.addLast(line);
      freeChars -= line.text().length();
      while (freeChars < 0) {
        freeChars += lines.removeFirst().text().length();
      }
    }
  }

  RecentLog() {}

  /** Returns the appender of the root logger, which the first call attaches. */
  public static synchronized RecentLog attach() {
    Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
    if (root.getAppender(NAME) instanceof RecentLog attached) {
      return attached;
    }
    RecentLog log = new RecentLog();
    log.setName(NAME);
    log.setContext(root.getLoggerContext());
    log.start();
    root.addAppender(log);
    return log;
  }

  @Override
  protected void append(ILoggingEvent event) {
    if (RedactedLogFormat.includes(event)) {
      add(event.getLevel(), RedactedLogFormat.format(event));
    }
  }

  private synchronized void add(Level level, String text) {
    (level.isGreaterOrEqual(Level.INFO) ? regular : debug).add(new Line(sequence++, text));
  }

  /** Returns the lines, oldest first. */
  synchronized String text() {
    return Stream.concat(regular.lines.stream(), debug.lines.stream())
        .sorted(Comparator.comparingLong(Line::sequence))
        .map(Line::text)
        .collect(Collectors.joining());
  }
}
