package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** Runs a chaos plan from a test and asserts that it passes. */
final class CheckedRun {
  private CheckedRun() {}

  /**
   * Runs the plan and writes its report.
   *
   * @param directory the directory for the nodes
   * @param report the report directory, relative to the module's target directory
   */
  static void assertPasses(Plan plan, Path directory, String report) throws IOException {
    Map<String, String> environment =
        InstrumentedBuilds.build(
            Faults.extras(plan.faults()),
            Launcher.root(),
            Launcher.distribution(),
            directory.resolve("edition"));
    Result result = new ChaosRun(plan, directory, environment, System.out).run();
    Report.write(result, Path.of("target", report));
    assertThat(result.violations())
        .withFailMessage(
            "seed %d: %s%nrepeat: %s", plan.seed(), result.violations(), result.command())
        .isEmpty();
    assertThat(result.faultsDone()).as("faults").isPositive();
    assertThat(result.workloads()).allSatisfy(w -> assertThat(w.ok()).as(w.name()).isPositive());
    // Checked last, so that a missing redis-server hides no violation in the other workloads.
    assumeTrue(
        !plan.workloads().contains("backup") || RedisServer.isInstalled(),
        "the backup workload was skipped because redis-server is not installed; all other workloads passed");
  }
}
