package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.LogFormat;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.logging.LogOutput;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies the log settings of a node process and logs its startup. */
public final class StartupLog {
  private static final Logger log = LoggerFactory.getLogger(StartupLog.class);

  /** The interval between reports starts at this and grows by a second each time. */
  private static final Duration FIRST_REPORT = Duration.ofSeconds(5);

  private StartupLog() {}

  /** Logs why the node is not ready, until it first is or the result is closed. */
  static AutoCloseable reportUntilReady(String node, Supplier<String> notReadyReason) {
    CountDownLatch closed = new CountDownLatch(1);
    Thread.ofVirtual()
        .name("flotilla-startup-log")
        .start(() -> report(node, notReadyReason, closed));
    return closed::countDown;
  }

  private static void report(String node, Supplier<String> notReadyReason, CountDownLatch closed) {
    String last = "";
    try {
      for (long wait = FIRST_REPORT.toSeconds(); !closed.await(wait, TimeUnit.SECONDS); wait++) {
        String reason = notReadyReason.get();
        if (reason.isEmpty()) {
          return;
        }
        if (!reason.equals(last)) {
          log.info("node is not ready yet: node={} reason={}", node, reason);
        }
        last = reason;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The release that this executable belongs to. */
  public static String version() {
    return NodeRuntimeState.VERSION;
  }

  /** The first line is written at every log level, because any bug report needs it. */
  public static void begin(NodeConfig config) {
    if (config.of(ConfigKeys.LOG_FORMAT) == LogFormat.JSON) {
      LogOutput.PROCESS.useJson();
    }
    log.info(
        "Flotilla is starting: version={} commit={} jdk={} maxHeapMebibytes={} directory={} node={}"
            + " pid={}",
        NodeRuntimeState.VERSION,
        System.getProperty("flotilla.commit", "unknown"), // set by the launcher
        Runtime.version(),
        Runtime.getRuntime().maxMemory() >> 20,
        config.of(ConfigKeys.NODE_DIRECTORY).toAbsolutePath(),
        config.of(ConfigKeys.NODE_NAME),
        ProcessHandle.current().pid());
    LogOutput.PROCESS.setLevel(config.of(ConfigKeys.LOG_LEVEL));
  }
}
