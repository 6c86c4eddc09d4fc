package io.flotilla.node.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import com.google.protobuf.ByteString;
import io.flotilla.node.metrics.Sensitive;
import io.flotilla.proto.admin.Diagnostics;
import io.flotilla.proto.admin.Setting;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Diagnostics keep what describes the node, and omit what can contain user data. */
@Tag("slow")
final class DiagnosticsTest {
  private final LoggerContext context = new LoggerContext();
  private final RecentLog recent = new RecentLog();
  private final Logger log = context.getLogger("io.flotilla.node.Example");

  @BeforeEach
  void attach() {
    recent.setContext(context);
    recent.start();
    Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.setLevel(Level.TRACE);
    root.addAppender(recent);
  }

  @Test
  void argumentsThatCanHoldUserDataAreOmitted() {
    log.info(
        "event: a={} b={} c={} d={} e={} took={} node={}",
        new Sensitive("secret"),
        "secret".getBytes(StandardCharsets.UTF_8),
        List.of(7, ByteString.copyFromUtf8("secret")),
        Setting.newBuilder().setValue("secret").build(),
        new Sensitive(new IllegalStateException("secret")),
        Duration.ofSeconds(2),
        "n1\nERROR forged");

    assertThat(recent.text())
        .endsWith(
            " INFO  Example - event: a=(omitted) b=(omitted) c=[7, (omitted)] d=(omitted)"
                + " e=java.lang.IllegalStateException: (omitted) took=PT2S node=n1?ERROR forged\n");
  }

  @Test
  void exceptionsKeepTheirStackButOnlyHostErrorsKeepTheirMessage() {
    Throwable parsing = catchThrowable(() -> Long.valueOf(String.join("", "sec", "ret")));
    log.error("failed", new IOException("key secret", parsing));
    log.error("failed", catchThrowable(() -> Files.size(Path.of("absent-file"))));

    assertThat(recent.text())
        .doesNotContain("secret")
        .contains("Caused by: java.lang.NumberFormatException: (omitted)\n\tat ")
        .contains("NoSuchFileException: absent-file");
  }

  @Test
  void librariesContributeOnlyWarnings() {
    Logger library = context.getLogger("io.grpc.netty.NettyServerHandler");
    library.debug("INBOUND HEADERS: authorization: Bearer secret");
    library.warn("stream error");

    assertThat(recent.text()).doesNotContain("secret").contains("stream error");
  }

  @Test
  void sizeIsBoundedAndDebugLinesDoNotDisplaceOthers() {
    String filler = "x".repeat(10_000);
    log.info("oldest");
    for (int i = 0; i < 500; i++) {
      log.info("{}", filler);
    }
    log.warn("important");
    for (int i = 0; i < 500; i++) {
      log.debug("{}", filler);
    }
    log.info("newest");

    assertThat(recent.text().length()).isLessThan(RecentLog.MAX_CHARS + RecentLog.MAX_DEBUG_CHARS);
    assertThat(recent.text()).doesNotContain("oldest").containsSubsequence("important", "DEBUG");
    assertThat(recent.text()).endsWith("newest\n");
  }

  @ParameterizedTest
  @CsvSource({
    "-Xmx4g, -Xmx4g",
    "-XX:+UseG1GC, -XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=100, -XX:MaxGCPauseMillis=100",
    "-Djavax.net.ssl.keyStorePassword=1234, -Djavax.net.ssl.keyStorePassword=(omitted)",
    "-XX:OnError=notify --token secret, -XX:OnError=(omitted)",
    "-javaagent:agent.jar=key=secret, -javaagent:(omitted)",
    "secret, (omitted)"
  })
  void jvmOptionsKeepOnlyHarmlessValues(String option, String shown) {
    assertThat(JvmDescription.redact(option)).isEqualTo(shown);
  }

  @Test
  void threadDumpHasPlatformAndVirtualThreads() throws Exception {
    try (ExecutorService virtual = Executors.newVirtualThreadPerTaskExecutor()) {
      assertThat(virtual.submit(ThreadDump::take).get())
          .containsSubsequence(
              "threadDumpHasPlatformAndVirtualThreads", "Virtual threads", "ThreadDump.take");
    }
  }

  @Test
  void failedPartDoesNotAffectTheOthers() {
    Diagnostics diagnostics =
        new NodeDiagnostics(
                () -> "loading",
                () -> {
                  throw new IllegalStateException("secret");
                },
                List::of)
            .get();

    assertThat(diagnostics.getMetrics()).contains("IllegalStateException").doesNotContain("secret");
    assertThat(diagnostics.getNotReadyReason()).isEqualTo("loading");
    assertThat(diagnostics.getRuntime()).contains(Runtime.version().toString());
  }
}
