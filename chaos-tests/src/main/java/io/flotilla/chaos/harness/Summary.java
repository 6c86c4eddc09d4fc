package io.flotilla.chaos.harness;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * Summarizes the reports of many runs as Markdown tables of runs, faults and workloads, followed by
 * the commands.
 */
final class Summary {
  /**
   * How often one type of fault was injected, and how long the worst shard was unavailable.
   *
   * @param alone how often it overlapped with no other fault; the median and the longest time cover
   *     only these cases, and are 0 if there are none
   */
  record FaultStats(
      int count, int alone, long medianMillis, long longestMillis, long longestOverallMillis) {
    static FaultStats of(List<Result.Event> events) {
      long[] gaps =
          events.stream()
              .filter(Result.Event::isAlone)
              .mapToLong(Result.Event::longestGapMillis)
              .sorted()
              .toArray();
      return new FaultStats(
          events.size(),
          gaps.length,
          gaps.length == 0 ? 0 : gaps[gaps.length / 2],
          gaps.length == 0 ? 0 : gaps[gaps.length - 1],
          events.stream().mapToLong(Result.Event::longestGapMillis).max().orElse(0));
    }
  }

  private Summary() {}

  static String of(Collection<Result> runs) {
    StringBuilder page = new StringBuilder();
    appendRuns(runs, page);
    appendFaults(runs, page);
    appendWorkloads(runs, page);
    page.append('\n');
    runs.forEach(run -> page.append("    ").append(run.command()).append('\n'));
    return page.toString();
  }

  /** Returns the statistics of each fault that the runs injected, sorted by name. */
  static Map<String, FaultStats> faults(Collection<Result> runs) {
    Map<String, List<Result.Event>> events = new TreeMap<>();
    for (Result run : runs) {
      run.timeline()
          .forEach(each -> events.computeIfAbsent(each.fault(), f -> new ArrayList<>()).add(each));
    }
    Map<String, FaultStats> faults = new TreeMap<>();
    events.forEach((name, each) -> faults.put(name, FaultStats.of(each)));
    return faults;
  }

  private static <T> long sum(Collection<T> all, ToLongFunction<T> count) {
    return all.stream().mapToLong(count).sum();
  }

  private static void appendRuns(Collection<Result> runs, StringBuilder page) {
    page.append(
        ("%d runs, %d minutes; operations: %d ok, %d fail, %d info (indeterminate); %d"
                + " faults; %d violations.%n%n")
            .formatted(
                runs.size(),
                sum(runs, Result::tookSeconds) / 60,
                sum(runs, Result::ok),
                sum(runs, Result::fail),
                sum(runs, Result::info),
                sum(runs, Result::faultsDone),
                sum(runs, run -> run.violations().size())));
    page.append("| seed | s | ok | fail | info | faults | violations | logs |\n");
    page.append("|---|---|---|---|---|---|---|---|\n");
    for (Result run : runs) {
      page.append(
          "| %d | %d | %d | %d | %d | %d | %d | %s |%n"
              .formatted(
                  run.seed(),
                  run.tookSeconds(),
                  run.ok(),
                  run.fail(),
                  run.info(),
                  run.faultsDone(),
                  run.violations().size(),
                  run.witnessed()));
    }
  }

  private static void appendFaults(Collection<Result> runs, StringBuilder page) {
    page.append(
        """

        | fault | count | injected alone | median, ms | max, ms | max incl. combined, ms |
        |---|---|---|---|---|---|
        """);
    faults(runs)
        .forEach((name, stats) ->
            page.append(
                "| `%s` | %d | %d | %s | %s | %d |%n"
                    .formatted(
                        name,
                        stats.count,
                        stats.alone,
                        stats.alone == 0 ? "" : stats.medianMillis,
                        stats.alone == 0 ? "" : stats.longestMillis,
                        stats.longestOverallMillis)));
  }

  private static void appendWorkloads(Collection<Result> runs, StringBuilder page) {
    Map<String, List<Result.Counts>> workloads = new TreeMap<>();
    for (Result run : runs) {
      for (Result.Counts counts : run.workloads()) {
        String name = counts.name().startsWith("probe-") ? "probes" : counts.name();
        workloads.computeIfAbsent(name, n -> new ArrayList<>()).add(counts);
      }
    }
    page.append("\n| workload | ok | fail | info |\n|---|---|---|---|\n");
    workloads.forEach((name, counts) ->
        page.append(
            "| `%s` | %d | %d | %d |%n"
                .formatted(
                    name,
                    sum(counts, Result.Counts::ok),
                    sum(counts, Result.Counts::fail),
                    sum(counts, Result.Counts::info))));
  }
}
