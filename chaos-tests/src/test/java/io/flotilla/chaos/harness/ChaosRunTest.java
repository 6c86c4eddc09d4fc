package io.flotilla.chaos.harness;

import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Short chaos runs on node processes. Use {@code bin/chaos} for long runs. */
@Tag("cluster")
final class ChaosRunTest {
  private static final Duration TIME = Duration.ofSeconds(75);

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory = Path.of("");

  /** Uses faults that take seconds, and a liveness limit that a busy host does not reach. */
  @Test
  void oneMinuteOfFaultsCausesNoViolations() throws IOException {
    Plan plan =
        new Plan(
            false,
            false,
            3,
            Duration.ofMinutes(1),
            List.of("kill", "pause", "isolate", "one-way", "hung-disk", "transfer"),
            List.of("append", "set", "bank", "pipeline"),
            TestSeed.get(),
            Map.of(),
            TestTimeouts.WAIT,
            Duration.ZERO,
            Plan.ARCHIVE_POINTS,
            "off");
    CheckedRun.assertPasses(plan, directory, "chaos");
  }

  @Test
  @Tag("soak")
  void defaultFaultsCauseNoViolations() throws IOException {
    long seed = TestSeed.get();
    Plan plan = Plan.withDefaults(TIME, 3, seed);
    CheckedRun.assertPasses(plan, directory, "chaos");
  }
}
