package io.flotilla.node.logging;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the file to which this process's output is appended. It copies and truncates the file,
 * because the JVM's own messages would follow a renamed one. A line that is logged between those
 * two steps is lost.
 */
public final class LogRotation {
  private static final Logger log = LoggerFactory.getLogger(LogRotation.class);

  private static final long MAX_BYTES = 32 << 20;
  private static final long PERIOD_SECONDS = 10;

  private LogRotation() {}

  /** Rotates the file until the process exits. */
  public static void start(Path file) {
    var unused =
        Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory())
            .scheduleWithFixedDelay(
                () -> rotate(file, MAX_BYTES), PERIOD_SECONDS, PERIOD_SECONDS, TimeUnit.SECONDS);
  }

  /** Moves the end of a full file to FILE.1, and empties the file even if that fails. */
  static void rotate(Path file, long maxBytes) {
    if (file.toFile().length() < maxBytes) {
      return;
    }
    Path previous = file.resolveSibling(file.getFileName() + ".1");
    try (FileChannel from = FileChannel.open(file, READ, WRITE)) {
      try (FileChannel to = FileChannel.open(previous, CREATE, TRUNCATE_EXISTING, WRITE)) {
        from.transferTo(Math.max(0, from.size() - maxBytes), maxBytes, to);
      } finally {
        from.truncate(0);
      }
    } catch (IOException e) {
      log.warn("cannot keep the earlier lines of the log: file={}", previous, e);
    }
  }
}
