package io.flotilla.node.rdbimport;

import java.time.Duration;

/** Tracks the time since the last progress, and the last error. */
final class StallDetector {
  /** Maximum time without progress: enough for several elections and a node restart. */
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(60);

  private long since = System.nanoTime();
  private String reason = "no leader is known";

  synchronized void recordProgress() {
    since = System.nanoTime();
  }

  synchronized void reason(String error) {
    reason = error;
  }

  synchronized void check() {
    if (System.nanoTime() - since > STALL_TIMEOUT.toNanos()) {
      throw new ImportException(
          ImportException.Kind.NO_PROGRESS,
          "nothing was acknowledged for " + STALL_TIMEOUT.toSeconds() + " s: " + reason);
    }
  }
}
