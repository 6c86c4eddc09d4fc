package io.flotilla.node.logging;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.JsonEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.OutputStreamAppender;
import io.flotilla.node.config.LogLevel;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Applies the level and format settings on top of a Logback configuration, which defines what
 * {@link LogLevel#NOTICE} means. Thread-safe.
 */
public final class LogOutput {
  private static final String FLOTILLA = "io.flotilla";
  private static final String RATIS = "org.apache.ratis";

  /** The log of this process. */
  public static final LogOutput PROCESS =
      new LogOutput((LoggerContext) LoggerFactory.getILoggerFactory());

  private final LoggerContext context;

  /** The configured levels of the loggers that are overridden; null if a level was inherited. */
  private final Map<Logger, @Nullable Level> configured = new LinkedHashMap<>();

  private LogLevel level = LogLevel.NOTICE;

  LogOutput(LoggerContext context) {
    this.context = context;
  }

  public synchronized LogLevel level() {
    return level;
  }

  /** Changes the level with immediate effect. */
  public synchronized void setLevel(LogLevel wanted) {
    configured.forEach(Logger::setLevel);
    configured.clear();
    switch (wanted) {
      case DEBUG -> {
        override(context.getLogger(FLOTILLA), Level.DEBUG);
        override(context.getLogger(RATIS), Level.INFO); // its DEBUG output includes log entries
      }
      case VERBOSE -> override(context.getLogger(FLOTILLA), Level.DEBUG);
      case NOTICE -> {}
      case WARNING -> suppressBelow(Level.WARN);
      case NOTHING -> suppressBelow(Level.OFF);
    }
    level = wanted;
  }

  private void suppressBelow(Level threshold) {
    for (Logger logger : context.getLoggerList()) {
      if (logger.getLevel() != null && !logger.getLevel().isGreaterOrEqual(threshold)) {
        override(logger, threshold);
      }
    }
  }

  private void override(Logger logger, Level with) {
    configured.put(logger, logger.getLevel());
    logger.setLevel(with);
  }

  /** Switches the console and file appenders of the root logger to JSON. */
  public void useJson() {
    context
        .getLogger(Logger.ROOT_LOGGER_NAME)
        .iteratorForAppenders()
        .forEachRemaining(appender -> {
          if (appender instanceof OutputStreamAppender<ILoggingEvent> stream) {
            stream.setEncoder(jsonEncoder());
          }
        });
  }

  private JsonEncoder jsonEncoder() {
    JsonEncoder encoder = new JsonEncoder();
    encoder.setContext(context);
    encoder.setWithFormattedMessage(true);
    encoder.setWithMessage(false);
    encoder.setWithArguments(false);
    encoder.setWithContext(false);
    encoder.setWithMDC(false);
    encoder.setWithSequenceNumber(false);
    encoder.setWithNanoseconds(false);
    encoder.start();
    return encoder;
  }
}
