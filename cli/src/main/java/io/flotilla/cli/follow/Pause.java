package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.time.Duration;

/** Waits between polls and retries. */
final class Pause {
  /** A fraction of an election at either side. */
  static final Duration RETRY = Duration.ofMillis(200);

  private Pause() {}

  /** Waits for this long, or not at all if the duration is negative. */
  static void of(Duration duration) {
    try {
      Thread.sleep(duration);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException(ExitCode.PARTIALLY_APPLIED, "interrupted", "Interrupted.", e);
    }
  }
}
