package io.flotilla.chaos.harness;

import static java.util.stream.Collectors.joining;

import io.flotilla.chaos.harness.ReleaseResults.Run;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.testing.GeneratedBlock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Generates the passage of docs/chaos.md that reports a release's runs. */
final class ReleasePages {
  private static final GeneratedBlock LONG_RUNS =
      new GeneratedBlock("docs/chaos.md", "bin/chaos --publish", "long runs");

  /** The faults whose unavailability the page shows. The JSON file has all of them. */
  private static final List<String> SHOWN_FAULTS =
      List.of("transfer", "stop", "kill", "isolate", "hung-disk", "power-loss");

  private final ReleaseResults results;

  ReleasePages(ReleaseResults results) {
    this.results = results;
  }

  /** Writes the JSON file and the page, or nothing if the page lacks its markers. */
  void publish(Path root) throws IOException {
    Path page = root.resolve(LONG_RUNS.page());
    String text = render(Files.readString(page));
    results.write(root);
    Files.writeString(page, text);
  }

  /** Returns the page's text with its passage regenerated. */
  String render(String text) {
    return LONG_RUNS.replace(text, longRuns());
  }

  String headline() {
    return format(
        """
        On version %s, %d minutes with %,d faults of %d kinds found %s.
        """,
        version(),
        results.total(Run::faultSeconds) / 60,
        results.total(Run::faults),
        results.faults().size(),
        verdict());
  }

  /** Omits the commit, which the JSON file has. */
  private String version() {
    return results.testbed().withoutCommit().version();
  }

  private String verdict() {
    long violations = results.total(Run::violations);
    return violations == 0
        ? "no lost write, anomaly, divergence or liveness violation"
        : format("**%,d violation%s**", violations, violations == 1 ? "" : "s");
  }

  private String longRuns() {
    Testbed testbed = results.testbed();
    return format(
        """
        %sThe runs ended on %s, on %s%s.
        [The results](../%s) include each run's command.
        Faults not reached: %s.

        | Run | Seconds of faults | Successful operations | Rejected | Outcome unknown | Faults | Violations |
        |---|---:|---:|---:|---:|---:|---:|
        %s
        The worst shard was unavailable for this long, during faults that overlapped with no other. A fault can hit a majority or all nodes,
        so the longest times include their restart.

        | Fault | Times | Median, s | Longest, s |
        |---|---:|---:|---:|
        %s\
        """,
        headline(),
        results.date(),
        testbed.machine(),
        testbed.nodeOptions().isEmpty()
            ? ""
            : ", with `FLOTILLA_NODE_OPTS=" + testbed.nodeOptions() + "`",
        ReleaseResults.FILE,
        faultsNotReached(),
        Stream.concat(results.runs().stream().map(ReleasePages::runRow), missingRows())
            .collect(joining()),
        SHOWN_FAULTS.stream().map(this::faultRow).collect(joining()));
  }

  private String faultsNotReached() {
    List<String> names =
        Faults.all().keySet().stream().filter(name -> !results.faults().containsKey(name)).toList();
    return names.isEmpty() ? "none" : "`" + String.join("`, `", names) + "`";
  }

  /** A release also runs each plan with local reads, so an omitted report must be visible. */
  private Stream<String> missingRows() {
    return ReleaseRun.ALL.stream()
        .flatMap(run -> Stream.of(run.name(), run.name() + " --local-reads replicas"))
        .filter(name -> results.runs().stream().noneMatch(run -> run.name().equals(name)))
        .map(name -> format("| `%s` | No report | | | | | |\n", name));
  }

  private static String runRow(Run run) {
    return format(
        "| `%s` | %,d | %,d | %,d | %,d | %,d | %,d |\n",
        run.name(),
        run.faultSeconds(),
        run.successful(),
        run.rejected(),
        run.unknown(),
        run.faults(),
        run.violations());
  }

  private String faultRow(String name) {
    Summary.FaultStats stats = results.faults().get(name);
    return stats == null || stats.alone() == 0
        ? ""
        : format(
            "| `%s` | %d | %.1f | %.1f |\n",
            name, stats.alone(), stats.medianMillis() / 1000.0, stats.longestMillis() / 1000.0);
  }

  @SuppressWarnings("AnnotateFormatMethod") // The module does not depend on these annotations.
  private static String format(String template, Object... values) {
    return String.format(Locale.ROOT, template, values);
  }
}
