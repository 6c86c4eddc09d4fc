package io.flotilla.testing;

import java.time.Duration;

/**
 * The timeouts of all tests. They detect hangs and do not measure speed, so they are far longer
 * than anything takes on a busy machine.
 */
public final class TestTimeouts {
  /** The limit for one condition, reply or future. It is also Awaitility's default. */
  public static final Duration WAIT = Duration.ofSeconds(90);

  private TestTimeouts() {}

  /** The limit for one test: {@code -Dtests.timeout} in seconds, or 20 minutes. */
  static Duration perTest() {
    return Duration.ofSeconds(Long.getLong("tests.timeout", 1200));
  }
}
