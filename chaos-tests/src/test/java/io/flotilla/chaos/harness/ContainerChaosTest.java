package io.flotilla.chaos.harness;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * A chaos run on the production image with container faults: packet loss, disconnected interfaces
 * and CPU starvation.
 */
@Tag("docker")
final class ContainerChaosTest {
  /**
   * The test takes about five minutes, including the image build, startup, final reads and checks.
   */
  private static final Duration TIME = Duration.ofMinutes(3);

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory = Path.of("");

  @Test
  void containerFaultsCauseNoViolations() throws IOException {
    long seed = TestSeed.get();
    Plan plan =
        new Plan(
            true,
            false,
            3,
            TIME,
            Faults.defaults(true),
            Plan.defaultWorkloads(false, Map.of()),
            seed,
            Map.of(),
            Liveness.LIMIT,
            Duration.ZERO,
            Plan.ARCHIVE_POINTS,
            LocalReadsCheck.OFF);
    CheckedRun.assertPasses(plan, directory, "chaos-containers");
  }
}
