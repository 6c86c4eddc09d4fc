package io.flotilla.node.rdbimport;

import java.time.Duration;
import java.util.function.Consumer;

/** Tracks the time since the last progress, and reports the error that prevents more. */
final class StallDetector {
  /** Maximum time without progress: enough for several elections and a node restart. */
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(60);

  private final Consumer<String> onWait;
  private long since = System.nanoTime();
  private String reason = "";
  private String reported = "";

  /** Creates a detector that passes each new reason for a retry to {@code onWait}. */
  StallDetector(Consumer<String> onWait) {
    this.onWait = onWait;
  }

  synchronized void recordProgress() {
    since = System.nanoTime();
  }

  synchronized void reason(String error) {
    reason = error;
  }

  /** Called before each retry. Throws if there has been no progress for too long. */
  synchronized void check() {
    if (System.nanoTime() - since > STALL_TIMEOUT.toNanos()) {
      throw new ImportException(
          ImportException.Kind.NO_PROGRESS,
          "nothing was acknowledged for "
              + STALL_TIMEOUT.toSeconds()
              + " s: "
              + (reason.isEmpty() ? "no leader is known" : reason));
    }
    if (!reason.equals(reported)) {
      reported = reason;
      onWait.accept(reason);
    }
  }
}
