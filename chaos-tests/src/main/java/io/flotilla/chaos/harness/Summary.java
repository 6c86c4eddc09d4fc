package io.flotilla.chaos.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Summarizes the reports of many runs as Markdown tables of runs, faults and workloads, followed by
 * the commands.
 */
final class Summary {
  /** Statistics of one fault type across all runs. */
  private static final class FaultStats {
    private int times;
    private final List<Long> gapsAlone = new ArrayList<>();
    private long longest;
  }

  private static final class CompletionCounts {
    private long ok;
    private long fail;
    private long info;

    private void add(JsonNode counts) {
      ok += counts.get("ok").asLong();
      fail += counts.get("fail").asLong();
      info += counts.get("info").asLong();
    }
  }

  private final Map<String, FaultStats> kinds = new TreeMap<>();
  private final Map<String, CompletionCounts> workloads = new TreeMap<>();
  private final CompletionCounts all = new CompletionCounts();
  private final StringBuilder runs = new StringBuilder();
  private final StringBuilder commands = new StringBuilder();
  private long seconds;
  private long faults;
  private long violations;
  private int reports;

  private Summary() {}

  /** Reads all {@code chaos-*.json} files in the directory and returns the summary. */
  static String of(Path directory) throws IOException {
    Summary summary = new Summary();
    List<Path> files;
    try (Stream<Path> found = Files.list(directory)) {
      files =
          found
              .filter(f -> f.getFileName().toString().matches("chaos-\\d+\\.json"))
              .sorted()
              .toList();
    }
    if (files.isEmpty()) {
      throw new IOException("no reports found in " + directory);
    }
    JsonMapper json = JsonMapper.builder().build();
    for (Path file : files) {
      summary.add(json.readTree(Files.readString(file)));
    }
    return summary.tables();
  }

  private void add(JsonNode run) {
    reports++;
    seconds += run.get("tookSeconds").asLong();
    faults += run.get("faultsDone").asLong();
    violations += run.get("violations").size();
    all.add(run);
    runs.append(
        "| %s | %d | %d | %d | %d | %d | %d | %s |%n"
            .formatted(
                run.get("seed").asString(),
                run.get("tookSeconds").asLong(),
                run.get("ok").asLong(),
                run.get("fail").asLong(),
                run.get("info").asLong(),
                run.get("faultsDone").asLong(),
                run.get("violations").size(),
                run.get("witnessed").asString()));
    commands.append("    ").append(run.get("command").asString()).append('\n');
    for (JsonNode counts : run.get("workloads")) {
      String name = counts.get("name").asString();
      workloads
          .computeIfAbsent(name.startsWith("probe-") ? "probes" : name, n -> new CompletionCounts())
          .add(counts);
    }
    for (JsonNode event : run.get("timeline")) {
      FaultStats kind = kinds.computeIfAbsent(event.get("fault").asString(), f -> new FaultStats());
      long gap = event.get("longestGapMillis").asLong();
      kind.times++;
      kind.longest = Math.max(kind.longest, gap);
      if (event.get("isAlone").asBoolean()) {
        kind.gapsAlone.add(gap);
      }
    }
  }

  private String tables() {
    StringBuilder page = new StringBuilder();
    page.append(
        ("%d runs, %d minutes; operations: %d ok, %d fail, %d info (indeterminate); %d"
                + " faults; %d violations.%n%n")
            .formatted(reports, seconds / 60, all.ok, all.fail, all.info, faults, violations));
    page.append("| seed | s | ok | fail | info | faults | violations | logs |\n");
    page.append("|---|---|---|---|---|---|---|---|\n").append(runs).append('\n');
    page.append(
        """
        | fault | count | injected alone | median, ms | max, ms | max incl. combined, ms |
        |---|---|---|---|---|---|
        """);
    kinds.forEach((name, kind) -> {
      Collections.sort(kind.gapsAlone);
      boolean none = kind.gapsAlone.isEmpty();
      page.append(
          "| `%s` | %d | %d | %s | %s | %d |%n"
              .formatted(
                  name,
                  kind.times,
                  kind.gapsAlone.size(),
                  none ? "" : kind.gapsAlone.get(kind.gapsAlone.size() / 2),
                  none ? "" : kind.gapsAlone.getLast(),
                  kind.longest));
    });
    page.append("\n| workload | ok | fail | info |\n|---|---|---|---|\n");
    workloads.forEach((name, completions) ->
        page.append(
            "| `%s` | %d | %d | %d |%n"
                .formatted(name, completions.ok, completions.fail, completions.info)));
    return page.append('\n').append(commands).toString();
  }
}
