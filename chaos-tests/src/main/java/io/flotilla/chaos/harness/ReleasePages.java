package io.flotilla.chaos.harness;

import static java.util.stream.Collectors.joining;

import io.flotilla.chaos.harness.ReleaseResults.Run;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.testing.GeneratedBlock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Generates the passages of the README and of docs/chaos.md that report a release's runs. */
final class ReleasePages {
  private static final String WRITER = "bin/chaos --publish";
  private static final GeneratedBlock HEADLINE = new GeneratedBlock("README.md", WRITER, "chaos");
  private static final GeneratedBlock LONG_RUNS =
      new GeneratedBlock("docs/chaos.md", WRITER, "long runs");

  /** The faults whose unavailability the page shows. The JSON file has all of them. */
  private static final List<String> SHOWN_FAULTS =
      List.of("transfer", "stop", "kill", "isolate", "hung-disk", "power-loss");

  private final ReleaseResults results;

  ReleasePages(ReleaseResults results) {
    this.results = results;
  }

  /** Writes the JSON file and the pages, or nothing if a page lacks its markers. */
  void publish(Path root) throws IOException {
    Map<Path, String> pages = render(root);
    results.write(root);
    for (Map.Entry<Path, String> page : pages.entrySet()) {
      Files.writeString(page.getKey(), page.getValue());
    }
  }

  /** Returns the text of each page with its passage regenerated. */
  Map<Path, String> render(Path root) throws IOException {
    Map<Path, String> pages = new LinkedHashMap<>();
    for (var block : List.of(Map.entry(HEADLINE, headline()), Map.entry(LONG_RUNS, longRuns()))) {
      Path page = root.resolve(block.getKey().page());
      pages.put(page, block.getKey().replace(Files.readString(page), block.getValue()));
    }
    return pages;
  }

  String headline() {
    return format(
        """
        On version %s, %d minutes of `bin/chaos --release` with %,d faults of %d kinds found
        %s.
        The [runs](docs/chaos.md#long-runs) cover three and five nodes, containers, plain ports, transactions across shards and the archive.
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
        Version %s, tested on %s with %s%s:
        %s.
        [The results](../%s) include each run's command. Faults not reached: %s.

        | Run | Seconds of faults | Successful operations | Rejected | Outcome unknown | Faults | Violations |
        |---|---:|---:|---:|---:|---:|---:|
        %s
        The worst shard was unavailable for this long, during faults that overlapped with no other. A fault can hit a majority or all nodes,
        or start while a node is still restarting, so the longest times include restarts.

        | Fault | Median, s | Longest, s |
        |---|---:|---:|
        %s\
        """,
        version(),
        results.date(),
        testbed.machine(),
        testbed.nodeOptions().isEmpty()
            ? ""
            : " and `FLOTILLA_NODE_OPTS=" + testbed.nodeOptions() + "`",
        verdict(),
        ReleaseResults.FILE,
        faultsNotReached(),
        results.runs().stream().map(ReleasePages::runRow).collect(joining()),
        SHOWN_FAULTS.stream().map(this::faultRow).collect(joining()));
  }

  private String faultsNotReached() {
    List<String> names =
        Faults.all().keySet().stream().filter(name -> !results.faults().containsKey(name)).toList();
    return names.isEmpty() ? "none" : "`" + String.join("`, `", names) + "`";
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
            "| `%s` | %.1f | %.1f |\n",
            name, stats.medianMillis() / 1000.0, stats.longestMillis() / 1000.0);
  }

  @SuppressWarnings("AnnotateFormatMethod") // The module does not depend on these annotations.
  private static String format(String template, Object... values) {
    return String.format(Locale.ROOT, template, values);
  }
}
