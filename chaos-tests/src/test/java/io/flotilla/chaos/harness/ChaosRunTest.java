package io.flotilla.chaos.harness;

import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * A short chaos run on node processes with all default faults and workloads. Use {@code bin/chaos}
 * for long runs.
 */
@Tag("cluster")
@Tag("soak")
final class ChaosRunTest {
  private static final Duration TIME = Duration.ofSeconds(75);

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory = Path.of("");

  @Test
  void defaultFaultsCauseNoViolations() throws IOException {
    long seed = TestSeed.get();
    Plan plan = Plan.withDefaults(TIME, 3, seed);
    CheckedRun.assertPasses(plan, directory, "chaos");
  }
}
