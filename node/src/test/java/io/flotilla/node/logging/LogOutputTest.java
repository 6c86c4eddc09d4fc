package io.flotilla.node.logging;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.joran.JoranConfigurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.joran.spi.JoranException;
import ch.qos.logback.core.read.ListAppender;
import io.flotilla.node.config.LogLevel;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Tests the production Logback configuration, in a context of its own. */
final class LogOutputTest {
  private static final String HOSTILE = "a\n2026 ERROR forged\r\033[31m\"ü";

  private final LoggerContext context = new LoggerContext();
  private final LogOutput output = new LogOutput(context);
  private final ByteArrayOutputStream written = new ByteArrayOutputStream();
  private final Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
  private final Logger log = context.getLogger("io.flotilla.node.Example");

  @BeforeEach
  void configure() throws JoranException {
    context.setMDCAdapter(new LogbackMDCAdapter());
    JoranConfigurator configurator = new JoranConfigurator();
    configurator.setContext(context);
    configurator.doConfigure(LogOutput.class.getResource("/logback.xml"));
    OutputStreamAppender<ILoggingEvent> console =
        (OutputStreamAppender<ILoggingEvent>) root.getAppender("OUT");
    OutputStreamAppender<ILoggingEvent> captured = new OutputStreamAppender<>();
    captured.setContext(context);
    captured.setEncoder(console.getEncoder());
    captured.setOutputStream(written);
    captured.start();
    root.detachAppender(console);
    root.addAppender(captured);
  }

  private List<String> lines() {
    return written.toString(StandardCharsets.UTF_8).lines().toList();
  }

  @Test
  void textCannotForgeLinesOrControlTheTerminal() {
    log.warn("event: name={}", HOSTILE, new IllegalStateException(HOSTILE));
    assertThat(lines().getFirst()).contains("event: name=a\\n2026 ERROR forged").endsWith("\"ü");
    assertThat(lines().stream().skip(1)).isNotEmpty().allMatch(line -> line.startsWith("  "));
    assertThat(lines()).noneMatch(line -> line.contains("\033"));
  }

  @Test
  void jsonHasOneObjectPerEvent() {
    root.addAppender(new ListAppender<>()); // has no encoder
    output.useJson();
    log.info("event: name={}", HOSTILE);
    log.error("failed", new IllegalStateException(HOSTILE, new ArithmeticException()));
    assertThat(lines()).hasSize(2);
    assertThat(parse(lines().getFirst()))
        .containsOnlyKeys(
            "timestamp", "level", "threadName", "loggerName", "formattedMessage", "throwable")
        .containsEntry("level", "INFO")
        .containsEntry("formattedMessage", "event: name=" + HOSTILE);
    assertThat(parse(lines().getLast()).get("throwable")).asString().contains(HOSTILE);
  }

  @SuppressWarnings("unchecked") // JSON is YAML, and its keys are strings
  private static Map<String, Object> parse(String line) {
    return (Map<String, Object>) new Load(LoadSettings.builder().build()).loadFromString(line);
  }

  @Test
  void noticeRestoresTheConfiguredLevels() {
    Logger ratis = context.getLogger("org.apache.ratis.server.RaftServer");
    Logger grpc = context.getLogger("org.apache.ratis.grpc.server");
    Map<LogLevel, List<Level>> expected =
        Map.of(
            LogLevel.DEBUG, List.of(Level.DEBUG, Level.INFO, Level.ERROR),
            LogLevel.VERBOSE, List.of(Level.DEBUG, Level.WARN, Level.ERROR),
            LogLevel.NOTICE, List.of(Level.INFO, Level.WARN, Level.ERROR),
            LogLevel.WARNING, List.of(Level.WARN, Level.WARN, Level.ERROR),
            LogLevel.NOTHING, List.of(Level.OFF, Level.OFF, Level.OFF));
    for (LogLevel each : LogLevel.values()) {
      for (LogLevel level : List.of(each, LogLevel.NOTICE)) {
        output.setLevel(level);
        assertThat(List.of(log, ratis, grpc))
            .extracting(Logger::getEffectiveLevel)
            .isEqualTo(expected.get(level));
      }
    }
  }
}
