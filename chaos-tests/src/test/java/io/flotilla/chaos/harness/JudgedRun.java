package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.Launcher;
import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.chaos.nemesis.Faults;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** A chaos run of the tests, and all that must hold of it. */
final class JudgedRun {
  private JudgedRun() {}

  /**
   * Runs the plan and writes its report.
   *
   * @param directory where the nodes live
   * @param report the directory of the report, within the module's
   */
  static void holds(Plan plan, Path directory, String report) throws IOException {
    Map<String, String> environment =
        Editions.make(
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
    // Last, so that a missing program hides no violation of the other workloads.
    assumeTrue(
        !plan.workloads().contains("backup") || RedisServer.isInstalled(),
        "the backup workload was skipped because redis-server is not installed; all other workloads passed");
  }
}
