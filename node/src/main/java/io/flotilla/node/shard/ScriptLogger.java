package io.flotilla.node.shard;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.node.metrics.Sensitive;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Writes the {@code redis.log} messages of a shard or a coordinator to the log. Thread-safe. */
public final class ScriptLogger {
  private static final Logger logger = LoggerFactory.getLogger(ScriptLogger.class);

  /** Logging is not metered, and a script can call it millions of times. */
  static final int MAX_LINES_PER_SECOND = 100;

  /** By Redis's level: debug, verbose, notice and warning. */
  private static final List<Level> LEVELS =
      List.of(Level.DEBUG, Level.DEBUG, Level.INFO, Level.WARN);

  private final LongSupplier nanoTime;
  private long secondStartNanos;
  private int lines;

  public ScriptLogger(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.secondStartNanos = nanoTime.getAsLong();
  }

  /** Logs a message with a level from 0 (debug) to 3 (warning). */
  public synchronized void log(int redisLevel, Supplier<byte[]> message) {
    Level level = LEVELS.get(redisLevel);
    if (!logger.isEnabledForLevel(level)) {
      return;
    }
    long now = nanoTime.getAsLong();
    if (now - secondStartNanos >= TimeUnit.SECONDS.toNanos(1)) {
      secondStartNanos = now;
      lines = 0;
    }
    if (++lines <= MAX_LINES_PER_SECOND) {
      logger
          .atLevel(level)
          .log("script message: {}", new Sensitive(new String(message.get(), UTF_8)));
    } else if (lines == MAX_LINES_PER_SECOND + 1) {
      logger
          .atLevel(level)
          .log("dropping script messages beyond {} per second", MAX_LINES_PER_SECOND);
    }
  }
}
