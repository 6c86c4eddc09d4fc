package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

final class LocalReadsCheckTest {
  private static Plan plan(String name, String mode) {
    return ReleaseRun.ALL.stream()
        .filter(run -> run.name().equals(name))
        .findAny()
        .orElseThrow()
        .plan(Duration.ofMinutes(1), 1)
        .withLocalReads(mode);
  }

  private static String metrics(double local, double fallbacks) {
    return "flotilla_reads_local_fallbacks_total{reason=\"no_lease\"} "
        + fallbacks
        + "\nflotilla_reads_local_total "
        + local
        + "\n";
  }

  @ParameterizedTest
  @CsvSource({"plain-ports, replicas, 3", "plain-ports, leader, 1", "three-nodes, replicas, 1"})
  void countersOfEnoughNodesMustRise(String run, String mode, int required) {
    LocalReadsCheck check = new LocalReadsCheck(plan(run, mode), 3);
    for (int node = 0; node < required; node++) {
      check.observe(node, "");
      check.observe(node, metrics(5, 0));
      check.observe(node, metrics(5, 9));
      assertThat(check.passes()).isFalse();
      check.observe(node, metrics(2e7, 9));
    }
    assertThat(check.passes()).isTrue();
  }

  @Test
  void everyReleaseRunGetsTheOptionAndReadersAtEveryNode() {
    for (ReleaseRun run : ReleaseRun.ALL) {
      Plan plan = plan(run.name(), "replicas");
      CommandLine.ParseResult parsed =
          new CommandLine(new Chaos())
              .parseArgs(plan.command().replace("bin/chaos ", "").split(" "));
      assertThat(parsed.matchedOptionValue("--local-reads", "")).isEqualTo("replicas");
      assertThat(plan.workloads()).containsOnlyOnce("pinned");
      assertThat(run.matches(plan.command(), LocalReadsCheck.OFF)).isFalse();
      assertThat(run.matches(plan.command(), "replicas")).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"--local-reads all", "--local-reads leader --self-test"})
  void invalidUseIsRefused(String arguments) {
    assertThat(new CommandLine(new Chaos()).execute(arguments.split(" "))).isEqualTo(2);
  }
}
