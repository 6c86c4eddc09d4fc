package io.flotilla.node.server;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import java.time.Duration;

/**
 * Tells whether the node's next start would find {@code cluster.members}. The setting can form a
 * cluster only at a start, so removing it from the file takes effect without one. Thread-safe.
 */
final class InitialMembersCheck {
  /** A status must not wait for a stalled disk. It then has the previous result. */
  private static final Duration MAX_WAIT = Duration.ofMillis(100);

  private final NodeConfig config;
  private volatile boolean listed;
  private Thread reader = Thread.ofVirtual().unstarted(() -> {});

  InitialMembersCheck(NodeConfig config) {
    this.config = config;
    this.listed = hasMembers(config);
  }

  /** Reads the file again, until it no longer has the setting. */
  boolean areListed() {
    if (listed) {
      try {
        boolean unused = runningReader().join(MAX_WAIT);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    return listed;
  }

  private synchronized Thread runningReader() {
    if (!reader.isAlive()) {
      reader = Thread.ofVirtual().name("config-reader").start(this::read);
    }
    return reader;
  }

  private void read() {
    try {
      listed = hasMembers(config.reread());
    } catch (ConfigException beingEdited) {
      listed = true;
    }
  }

  private static boolean hasMembers(NodeConfig config) {
    return !config.of(ConfigKeys.CLUSTER_MEMBERS).isEmpty();
  }
}
