package io.flotilla.bench;

import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.Workspace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** Measures the resource usage of an empty, idle cluster. */
@Command(
    name = "idle",
    description = "Measure CPU and resident memory of three idle nodes with three shards.")
final class IdleBenchmark implements Callable<Integer> {
  private static final int SHARDS = 3;
  private static final double MAX_CPU_PERCENT = 15;
  private static final double MAX_NODE_MEBIBYTES = 250;

  @Mixin private Options options = new Options();

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description = "Also run another build at the same time, and report the ratio of CPU times.")
  private @Nullable Path other;

  @Option(names = "--plain", description = "Use one shard, with plain and Sentinel ports.")
  private boolean plain;

  @Override
  public Integer call() {
    Duration settle = options.warmUpOr(Duration.ofSeconds(options.quick() ? 10 : 30));
    Duration watch = options.measureOr(Duration.ofSeconds(options.quick() ? 10 : 60));
    Report report = new Report("idle", options.flags());
    int rounds = options.roundsOr(1);
    report.flag("rounds", rounds);
    report.flag("plain", plain);
    report.flag("seconds of warm-up", settle.toSeconds());
    report.flag("seconds per measurement", watch.toMillis() / 1e3);
    try (Workspace workspace = new Workspace();
        FlotillaTarget theirs = other == null ? null : startOther(workspace, other);
        FlotillaTarget flotilla =
            plain
                ? FlotillaTarget.startPlain(workspace, 1)
                : FlotillaTarget.start(workspace, SHARDS)) {
      List<ProcessHandle> otherNodes = theirs == null ? List.of() : theirs.processes();
      flotilla.awaitHealthy();
      List<ProcessHandle> nodes = flotilla.processes();
      Workspace.pause(settle);
      Rounds totals = new Rounds();
      for (int round = 0; round < rounds; round++) {
        double before = ProcessStats.totalCpuSeconds(nodes);
        double otherBefore = ProcessStats.totalCpuSeconds(otherNodes);
        measure(nodes, watch, totals, report);
        if (theirs != null) {
          double ratio =
              (ProcessStats.totalCpuSeconds(nodes) - before)
                  / (ProcessStats.totalCpuSeconds(otherNodes) - otherBefore);
          totals.add("cpu_of_other", ratio);
          System.out.println("CPU time relative to the other build: " + Report.ratio(ratio));
        }
      }
      totals.writeTo(report.row());
    }
    report.write(options.results());
    return 0;
  }

  private FlotillaTarget startOther(Workspace workspace, Path build) {
    Path launcher = FlotillaTarget.launcherIn(build);
    return plain
        ? FlotillaTarget.startPlain(workspace, 1, "other", launcher)
        : FlotillaTarget.start(workspace, SHARDS, "other", launcher);
  }

  private static void measure(
      List<ProcessHandle> nodes, Duration watch, Rounds totals, Report report) {
    List<Double> before = nodes.stream().map(ProcessStats::cpuSeconds).toList();
    long startNanos = System.nanoTime();
    Workspace.pause(watch);
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    List<List<String>> table = new ArrayList<>();
    table.add(List.of("node", "CPU %", "resident MiB"));
    double totalPercent = 0;
    double maxMebibytes = 0;
    for (int i = 0; i < nodes.size(); i++) {
      double percent = 100 * (ProcessStats.cpuSeconds(nodes.get(i)) - before.get(i)) / seconds;
      double mebibytes = ProcessStats.residentBytes(nodes.get(i)) / 1048576.0;
      totalPercent += percent;
      maxMebibytes = Math.max(maxMebibytes, mebibytes);
      table.add(
          List.of(
              "n" + (i + 1),
              String.format(Locale.ROOT, "%.1f", percent),
              String.format(Locale.ROOT, "%.0f", mebibytes)));
      ObjectNode node = report.row();
      node.put("node", "n" + (i + 1));
      node.put("cpu_percent", percent);
      node.put("resident_mebibytes", mebibytes);
    }
    Report.print(table);
    System.out.printf(
        Locale.ROOT,
        "Total CPU: %.1f %% of one core (at most %.0f: %s); largest node: %.0f MiB (at"
            + " most %.0f: %s)%n",
        totalPercent,
        MAX_CPU_PERCENT,
        totalPercent <= MAX_CPU_PERCENT ? "met" : "MISSED",
        maxMebibytes,
        MAX_NODE_MEBIBYTES,
        maxMebibytes <= MAX_NODE_MEBIBYTES ? "met" : "MISSED");
    totals.add("all_cpu_percent", totalPercent);
    totals.add("largest_resident_mebibytes", maxMebibytes);
  }
}
