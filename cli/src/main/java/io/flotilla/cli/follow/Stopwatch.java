package io.flotilla.cli.follow;

import java.time.Duration;
import java.util.Locale;

/** Measures the time since its creation. */
final class Stopwatch {
  private final long startNanos = System.nanoTime();

  Duration elapsed() {
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }

  boolean exceeds(Duration limit) {
    return elapsed().compareTo(limit) > 0;
  }

  static String seconds(Duration duration) {
    return String.format(Locale.ROOT, "%.1f s", duration.toMillis() / 1000.0);
  }
}
