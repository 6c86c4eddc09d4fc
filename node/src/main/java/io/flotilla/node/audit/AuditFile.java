package io.flotilla.node.audit;

import ch.qos.logback.core.ContextBase;
import ch.qos.logback.core.encoder.EchoEncoder;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.RollingPolicyBase;
import ch.qos.logback.core.rolling.RolloverFailure;
import ch.qos.logback.core.rolling.TriggeringPolicyBase;
import java.io.File;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.json.JsonWriteFeature;

/** A rotated file with one line of JSON per record, which the first creates. Not thread-safe. */
final class AuditFile implements AutoCloseable {
  static final int OLDER_FILES = 7;

  private static final Logger log = LoggerFactory.getLogger(AuditFile.class);

  /** A terminal then shows no name as a control sequence, or in another direction. */
  private static final JsonFactory JSON =
      JsonFactory.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

  private final Path file;
  private final long maxBytes;
  private @Nullable RollingFileAppender<String> appender;
  private boolean hasWarned;

  AuditFile(Path file, long maxBytes) {
    this.file = file;
    this.maxBytes = maxBytes;
  }

  /** Writes a record, or with a count above 0, the number of records that have no line. */
  void write(Instant time, AuditRecord action, long count) {
    StringWriter line = new StringWriter();
    try (JsonGenerator json = JSON.createGenerator(ObjectWriteContext.empty(), line)) {
      json.writeStartObject();
      json.writeStringProperty("time", time.truncatedTo(ChronoUnit.MILLIS).toString());
      json.writeStringProperty("identity", action.identity());
      json.writeStringProperty("address", action.address());
      json.writeStringProperty("action", action.action());
      json.writeStringProperty("target", action.target());
      json.writeStringProperty("outcome", action.outcome());
      if (count > 0) {
        json.writeNumberProperty("count", count);
      }
      json.writeEndObject();
    }
    if (appender == null || !appender.isStarted()) {
      appender = open();
    }
    if (!appender.isStarted() && !hasWarned) {
      log.error("cannot open the audit log, so records are lost: file={}", file);
    }
    hasWarned = !appender.isStarted();
    appender.doAppend(line.toString());
  }

  private RollingFileAppender<String> open() {
    ContextBase context = new ContextBase();
    RollingFileAppender<String> opened = new RollingFileAppender<>();
    opened.setContext(context);
    opened.setFile(file.toString());
    opened.setEncoder(new EchoEncoder<>());

    NumberedFiles older = new NumberedFiles();
    older.setContext(context);
    older.setParent(opened);
    older.start();
    opened.setRollingPolicy(older);

    // Logback's policy for sizes checks only once a minute.
    TriggeringPolicyBase<String> size =
        new TriggeringPolicyBase<>() {
          @Override
          public boolean isTriggeringEvent(File active, String line) {
            return active.length() >= maxBytes;
          }
        };
    size.setContext(context);
    size.start();
    opened.setTriggeringPolicy(size);
    opened.start();
    return opened;
  }

  /** Logback's own policy reads the directory's name as a pattern. */
  private final class NumberedFiles extends RollingPolicyBase {
    @Override
    public String getActiveFileName() {
      return file.toString();
    }

    @Override
    public void rollover() {
      try {
        for (int number = OLDER_FILES; number > 0; number--) {
          Path newer = number == 1 ? file : Path.of(file + "." + (number - 1));
          if (Files.exists(newer)) {
            Files.move(newer, Path.of(file + "." + number), StandardCopyOption.REPLACE_EXISTING);
          }
        }
      } catch (IOException e) {
        throw new RolloverFailure("cannot rotate " + file, e);
      }
    }
  }

  @Override
  public void close() {
    if (appender != null) {
      appender.stop();
    }
  }
}
