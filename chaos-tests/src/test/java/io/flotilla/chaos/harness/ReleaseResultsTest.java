package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.workload.Workloads;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Publishes invented reports into a copy of the page. */
final class ReleaseResultsTest {
  private static final Testbed TESTBED = new Testbed("9.9.9 (abc)", "0123", "2 CPUs, Test", "");
  private static final ReleaseRun LAST = ReleaseRun.ALL.getLast();

  private final List<Result> reports = new ArrayList<>();
  private long seed;

  @TempDir private Path root = Path.of("");

  @BeforeEach
  void prepareCompleteRelease() throws IOException {
    Files.createDirectories(root.resolve("docs"));
    Files.createDirectories(root.resolve("chaos-tests"));
    Files.copy(Launcher.root().resolve("docs/chaos.md"), root.resolve("docs/chaos.md"));
    ReleaseRun.ALL.forEach(run -> reports.add(report(run, run.time(), TESTBED)));
  }

  private Result report(ReleaseRun run, Duration time, Testbed testbed, String... violations) {
    return report(run.plan(run.time(), ++seed).command(), time, testbed, violations);
  }

  /**
   * Every report has one kill, which leaves a shard unavailable for as many seconds as its seed.
   */
  private Result report(String command, Duration time, Testbed testbed, String... violations) {
    return new Result(
        command,
        seed,
        testbed,
        "2030-01-%02d".formatted(seed),
        time.toSeconds() + 30,
        time.toSeconds(),
        5000,
        40,
        3,
        1,
        List.of(violations),
        List.of(new Result.Counts("set", 5000, 40, 3, 9, Map.of(0L, new long[] {5000, 40, 3}))),
        List.of(new Result.Event("kill", "one n1", 0, 9000, 1000 * seed, true)),
        List.of(),
        Map.of(),
        "agree",
        "checked",
        "0 checks");
  }

  private void publish() throws IOException {
    for (Result report : reports) {
      Report.write(report, root.resolve("reports"));
    }
    new ReleasePages(ReleaseResults.of(Report.readAll(root.resolve("reports")))).publish(root);
  }

  private void assertRefused(String message) {
    assertThatThrownBy(this::publish).hasMessageContaining(message);
    assertThat(root.resolve(ReleaseResults.FILE)).doesNotExist();
  }

  private static void assertPagesMatchResults(Path root) throws IOException {
    String text = Files.readString(root.resolve("docs/chaos.md"));
    assertThat(text).isEqualTo(new ReleasePages(ReleaseResults.read(root)).render(text));
  }

  @Test
  void repositoryPagesMatchThePublishedResults() throws IOException {
    assumeTrue(Files.exists(Launcher.root().resolve(ReleaseResults.FILE)), "nothing is published");
    assertPagesMatchResults(Launcher.root());
  }

  @Test
  void releaseRunsAreValidPlansForAllFaults() {
    Set<String> faults = new HashSet<>(Set.of("disk-full"));
    ReleaseRun.ALL.forEach(run -> faults.addAll(run.plan(run.time(), 1).faults()));

    assertThat(faults).isEqualTo(Faults.all().keySet());
    assertThat(ReleaseRun.ALL.stream().mapToLong(run -> run.time().toMinutes()).sum())
        .isEqualTo(67);
  }

  @Test
  void completeReleaseIsPublished() throws IOException {
    publish();

    assertThat(Files.readString(root.resolve("docs/chaos.md")))
        .contains(
            "On version 9.9.9, 67 minutes with 9 faults of 1 kinds found no lost write",
            "ended on 2030-01-09, on 2 CPUs, Test.",
            "Faults not reached: `stop`, ",
            "| `archive` | 240 | 5,000 | 40 | 3 | 1 | 0 |",
            "| `archive --local-reads replicas` | No report |",
            "| `kill` | 9 | 5.0 | 9.0 |");
    assertPagesMatchResults(root);
  }

  @Test
  void violationIsPublishedEvenIfTheRunPassesWhenRepeated() throws IOException {
    reports.add(report(LAST, Duration.ofSeconds(50), TESTBED, "a write is lost"));

    publish();

    assertThat(Files.readString(root.resolve("docs/chaos.md")))
        .contains("**1 violation**", "| `archive` | 50 |", "| `archive` | 240 |")
        .doesNotContain("no lost write");
  }

  @Test
  void runWithLocalReadsIsPublishedButReplacesNoOther() throws IOException {
    Result without = reports.removeLast();
    String command = LAST.plan(LAST.time(), ++seed).withLocalReads("replicas").command();
    reports.add(report(command, LAST.time(), TESTBED, "a read is stale"));
    assertRefused("a complete run is missing: bin/chaos --release=archive");

    reports.add(without);
    publish();

    assertThat(Files.readString(root.resolve("docs/chaos.md")))
        .contains("**1 violation**", "| `archive --local-reads replicas` | 240 |")
        .doesNotContain("| `archive --local-reads replicas` | No report |");
  }

  @Test
  void anotherCommitOfTheVersionIsPublished() throws IOException {
    reports.add(report(LAST, LAST.time(), new Testbed("9.9.9 (def)", "4567", "2 CPUs, Test", "")));

    publish();

    assertThat(ReleaseResults.read(root).runs()).hasSameSizeAs(reports);
  }

  @Test
  void releaseChecksIncludeEveryRunAndWorkload() throws IOException {
    assertThat(Files.readString(Launcher.root().resolve(".ci/release-parts.sh")))
        .contains(ReleaseRun.ALL.stream().map(run -> " " + run.name() + ":").toList());
    assertThat(ReleaseRun.ALL.stream().flatMap(run -> run.workloads().stream()))
        .containsAll(Workloads.all().keySet());
  }

  @Test
  void missingRunIsRefused() {
    reports.removeLast();
    assertRefused("a complete run is missing: bin/chaos --release=archive");
  }

  @Test
  void shortRunIsRefused() {
    reports.add(report(LAST, LAST.time().minusSeconds(1), TESTBED));
    assertRefused("chaos-10.json is too short, with 239 of 240 s");
  }

  @Test
  void runWithOtherOptionsIsRefused() {
    String command = LAST.plan(LAST.time(), ++seed).command() + " --liveness-limit 60";
    reports.add(report(command, LAST.time(), TESTBED));
    assertRefused("chaos-10.json is not a release run");
  }

  @Test
  void runOfAnotherVersionIsRefused() {
    reports.add(report(LAST, LAST.time(), new Testbed("9.9.8 (abc)", "4567", "2 CPUs, Test", "")));
    assertRefused("the runs differ in their version");
  }

  @Test
  void pageWithoutMarkersIsRefused() throws IOException {
    Files.writeString(root.resolve("docs/chaos.md"), "no markers");
    assertRefused("docs/chaos.md must contain <!-- bin/chaos --publish writes this: long runs -->");
  }

  @Test
  void summaryAddsUpTheReports() {
    assertThat(Summary.of(reports))
        .contains(
            "9 runs, 71 minutes; operations: 45000 ok",
            "| `kill` | 9 | 9 | 5000 | 9000 | 9000 |",
            "| `set` | 45000 | 360 | 27 |");
  }
}
