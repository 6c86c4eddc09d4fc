package io.flotilla.bench;

import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.node.training.EverydayMix.Row;
import io.flotilla.node.training.RepeatedRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.function.Predicate;
import tools.jackson.databind.node.ObjectNode;

/** The rounds of {@link EverydayBenchmark} in one mode and role of one cluster. */
final class EverydaySeries {
  private static final String RATIO = "ratio_to_redis";

  /** Enough for all nodes to learn the mode, and for leases to begin or expire. */
  private static final Duration MODE_CHANGE_TIME = Duration.ofMillis(200);

  private final FlotillaTarget cluster;
  private final List<ProcessHandle> processes;
  private final String mode;
  private final String role;
  private final int portIndex;
  private final Map<Row, Rounds> figures = new LinkedHashMap<>();
  private final Map<Row, Long> errors = new HashMap<>();

  /** The index refers to {@link FlotillaTarget#leaderAndFollowerPorts}. */
  EverydaySeries(FlotillaTarget cluster, String mode, String role, int portIndex) {
    this.cluster = cluster;
    this.processes = cluster.processes();
    this.mode = mode;
    this.role = role;
    this.portIndex = portIndex;
  }

  boolean isOf(FlotillaTarget target) {
    return cluster.equals(target);
  }

  void warmUp(Row row, Duration duration) throws IOException {
    if (duration.isPositive()) {
      row.load().run(prepare(row), duration);
    }
  }

  /** Selects the mode, and returns the port. */
  private int prepare(Row row) throws IOException {
    if (!cluster.localReads().equals(mode)) {
      cluster.setLocalReads(mode);
      row.load().run(port(), MODE_CHANGE_TIME);
    }
    return port();
  }

  private int port() {
    return cluster.leaderAndFollowerPorts().get(portIndex);
  }

  void addRound(Row row, Duration duration, double redisPerSecond, OptionalDouble waitAofPerSecond)
      throws IOException {
    int port = prepare(row);
    double cpuSecondsBefore = ProcessStats.totalCpuSeconds(processes);
    RepeatedRequest.Result result = row.load().run(port, duration);
    double cpuSeconds = ProcessStats.totalCpuSeconds(processes) - cpuSecondsBefore;
    Rounds rounds = figures.computeIfAbsent(row, absent -> new Rounds());
    rounds.add("per_second", result.perSecond());
    rounds.add("redis_per_second", redisPerSecond);
    rounds.add(RATIO, result.perSecond() / redisPerSecond);
    waitAofPerSecond.ifPresent(rate -> {
      rounds.add("waitaof_per_second", rate);
      rounds.add("ratio_to_waitaof", result.perSecond() / rate);
    });
    rounds.add("cpu_micros", cpuSeconds * 1e6 / result.requests());
    errors.merge(row, result.errors(), Long::sum);
    if (result.errors() > 0) {
      System.out.printf("%s: %d errors, such as: %s%n", row, result.errors(), result.lastError());
    }
  }

  void print(Row row) {
    System.out.printf(
        "%s, local reads %s, %s, %s: %s of Redis%n",
        cluster.name(), mode, role, row, Report.ratio(ratio(row)));
  }

  /** Adds each request's row, and the geometric means of their median ratios. */
  void writeTo(Report report) {
    figures.forEach(
        (row, rounds) -> rounds.writeTo(newRow(report, row.name()).put("errors", errors.get(row))));
    writeMean(report, "Geometric mean", row -> true);
    writeMean(report, "Geometric mean of the reads", Row::isRead);
  }

  private void writeMean(Report report, String name, Predicate<Row> included) {
    figures.keySet().stream()
        .filter(included)
        .mapToDouble(row -> Math.log(ratio(row)))
        .average()
        .ifPresent(mean -> newRow(report, name).put(RATIO, Math.exp(mean)));
  }

  private double ratio(Row row) {
    return Objects.requireNonNull(figures.get(row)).median(RATIO);
  }

  private ObjectNode newRow(Report report, String load) {
    return report
        .row()
        .put("load", load)
        .put("target", cluster.name())
        .put("local_reads", mode)
        .put("at", role);
  }
}
