package io.flotilla.conformance;

import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Generates the reference page, which has a column for each {@link RecordedRun}. A test checks that
 * it matches the recorded results.
 */
final class ConformancePage {
  private static final Map<RecordedRun.Failure, String> CAUSES =
      Map.of(
          new RecordedRun.Failure("unit/keyspace", "RANDOMKEY"),
          "It expects one node to return the keys of all shards.");

  private final String version;
  private final List<RecordedRun> runs;

  /** Reads the results in this directory. */
  ConformancePage(Path lists, String version) {
    this.version = version;
    this.runs = RecordedRun.readAll(lists, version);
  }

  /** Regenerates the page in this repository. */
  void write(Path root) {
    Scores.write(root.resolve("docs/reference/conformance.md"), markdown());
  }

  String markdown() {
    return introduction() + totals() + failures() + exclusions() + files();
  }

  private String introduction() {
    return """
    # Conformance

    `bin/conformance --update` generates this page from [the recorded results and exclusions](../../bench/conformance).

    Redis %s's own test suite is run against Flotilla, with the tags that apply to an external server. Only the tests that pass on
    redis-server are counted, and one that is not reached has failed.

    - **Cluster** runs use the cluster port, and are compared with a single-node Redis Cluster. With several shards, only the files that test
      keys are run, and the suite's client is patched to follow MOVED.
    - **Plain** runs (`--plain`) use a follower's plain port, and are compared with a standalone Redis. With several shards, they use database
      0, which is split over the shards. The tests put one hash tag on keys that they use together, so few requests span shards.
      `--no-hash-tags` runs the files that have such tags without them.
    """
        .formatted(version);
  }

  private String totals() {
    return header("Tests")
        + row("In the files that are run", run -> run.score().total())
        + row("**Passed**", run -> "**" + run.score().passing() + "**")
        + row("Excluded", RecordedRun::excluded)
        + row("Failed", run -> run.score().failed());
  }

  private String failures() {
    StringBuilder list = new StringBuilder();
    for (RecordedRun run : runs) {
      for (RecordedRun.Failure failure : run.failures()) {
        String item =
            "- %s: \"%s\" in %s. %s"
                .formatted(
                    run.title(), failure.test(), failure.unit(), CAUSES.getOrDefault(failure, ""));
        list.append(item.strip()).append('\n');
      }
    }
    return list.isEmpty() ? "" : "\n## Failures\n\n" + list;
  }

  /** The most frequent reason comes first. */
  private String exclusions() {
    Map<String, Integer> counts = new HashMap<>();
    for (RecordedRun run : runs) {
      run.score().exclusions().forEach((reason, count) -> counts.merge(reason, count, Math::max));
    }
    return counts.entrySet().stream()
        .sorted(
            Map.Entry.<String, Integer>comparingByValue(Comparator.reverseOrder())
                .thenComparing(Map.Entry.comparingByKey()))
        .map(Map.Entry::getKey)
        .map(reason -> row(reason, run -> run.score().exclusions().get(reason)))
        .collect(Collectors.joining("", "\n## Exclusions\n" + header("Reason"), ""));
  }

  private String files() {
    return runs.stream()
        .flatMap(run -> run.score().rows().keySet().stream())
        .distinct()
        .sorted()
        .filter(this::allPass)
        .collect(
            Collectors.joining(
                ", ",
                "\n## Files\n\nEvery test passes in ",
                ". The recorded results have the counts of the other files.\n"));
  }

  private boolean allPass(String unit) {
    return runs.stream()
        .map(run -> run.score().rows().get(unit))
        .allMatch(row -> row == null || row.passing() == row.total());
  }

  private String header(String title) {
    return "\n" + row(title, RecordedRun::title) + "|---|" + "---:|".repeat(runs.size()) + "\n";
  }

  private String row(String title, Function<RecordedRun, @Nullable Object> cell) {
    StringBuilder row = new StringBuilder("| " + title + " |");
    for (RecordedRun run : runs) {
      Object value = cell.apply(run);
      row.append(value == null ? " |" : " " + value + " |");
    }
    return row.append('\n').toString();
  }
}
