package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.LogFormat;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.logging.LogOutput;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies the log settings of a node process and writes its first log line. */
public final class StartupLog {
  private static final Logger log = LoggerFactory.getLogger(StartupLog.class);

  private StartupLog() {}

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
