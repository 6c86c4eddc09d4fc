package io.flotilla.bench;

import static io.flotilla.bench.load.TransactionLoads.MANY_CLIENTS;
import static io.flotilla.bench.load.TransactionLoads.SHARDS;

import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.load.RequestLoad;
import io.flotilla.bench.load.TransactionLoads;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.NodeCounts;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** Measures requests across three shards at the plain ports, relative to single-key commands. */
@Command(
    name = "transactions",
    description =
        "Measure transactions, reads and pipelines across three shards at the plain ports.")
final class TransactionsBenchmark implements Callable<Integer> {
  /** Single-key commands get this many times the rounds, to resolve a few percent. */
  private static final int SINGLE_KEY_ROUNDS_FACTOR = 4;

  private static final int LOCKED_PAIRS = 16;
  private static final Duration LOAD_BEFORE_KILL = Duration.ofMillis(500);
  private static final Duration UNLOCK_TIMEOUT = Duration.ofSeconds(60);

  @Mixin private Options options = new Options();

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description =
          "Also run the single-key commands and pipelines on this source tree or distribution.")
  private @Nullable Path against;

  /**
   * A load and what it is compared with.
   *
   * @param reference a load on the same cluster; null to compare with the other build, if any
   */
  private record Row(RequestLoad load, @Nullable RequestLoad reference) {}

  private static List<Row> singleKeyRows(TransactionLoads loads) {
    return List.of(new Row(loads.set(MANY_CLIENTS), null), new Row(loads.get(MANY_CLIENTS), null));
  }

  private static List<Row> crossShardRows(TransactionLoads loads) {
    return List.of(
        new Row(loads.mset(1), loads.set(1)),
        new Row(loads.mset(MANY_CLIENTS), loads.set(MANY_CLIENTS)),
        new Row(loads.multi(1), loads.set(1)),
        new Row(loads.multi(MANY_CLIENTS), loads.set(MANY_CLIENTS)),
        new Row(loads.mget(), loads.get(1)),
        new Row(loads.pipeline(1, 100, false), null),
        new Row(loads.pipeline(MANY_CLIENTS, 16, false), null),
        new Row(loads.pipeline(MANY_CLIENTS, 16, true), null),
        new Row(loads.hotKey(), loads.mset(MANY_CLIENTS)),
        new Row(loads.lmove(true), loads.lmove(false)));
  }

  @Override
  public Integer call() throws IOException {
    Duration round = options.measureOr(Duration.ofMillis(options.quick() ? 300 : 1000));
    Duration warmUp = options.warmUpOr(Duration.ofSeconds(options.quick() ? 2 : 36));
    int elements = options.quick() ? 10_000 : 1_000_000;
    Path otherLauncher = against == null ? null : FlotillaTarget.launcherIn(against);
    Report report =
        new Report("transactions", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("quick", options.quick());
    report.flag("seconds per measurement", round.toMillis() / 1e3);
    report.flag("seconds of warm-up", warmUp.toSeconds());
    report.flag("elements of a long list", elements);
    try (Workspace workspace = new Workspace();
        FlotillaTarget cluster = FlotillaTarget.startPlain(workspace, SHARDS);
        FlotillaTarget other =
            otherLauncher == null
                ? null
                : FlotillaTarget.startPlain(workspace, SHARDS, "other", otherLauncher)) {
      TransactionLoads loads = new TransactionLoads(cluster.status());

      for (FlotillaTarget each : other == null ? List.of(cluster) : List.of(cluster, other)) {
        each.awaitHealthy();
        loads.fill(each.plainPort(0), elements);
      }
      // These come first, so that compiling the code of transactions does not slow them.
      warmUp(singleKeyRows(loads), cluster, other, warmUp, round);
      for (Row row : singleKeyRows(loads)) {
        measure(
            row, cluster, other, SINGLE_KEY_ROUNDS_FACTOR * options.rounds(), round, report.row());
      }
      warmUp(crossShardRows(loads), cluster, other, warmUp.multipliedBy(2), round);
      for (Row row : crossShardRows(loads)) {
        measure(row, cluster, other, options.rounds(), round, report.row());
      }
      report.printRows(
          "load",
          "clients",
          "per_second",
          "p50_millis",
          "entries_per_request",
          "errors",
          "compared_with",
          "rate_ratio",
          "rate_quartiles",
          "latency_ratio");
      report.addResult(
          cluster.name(),
          "unlocked_after_killed_coordinator_millis",
          killCoordinator(cluster, loads));
    }
    report.write(options.results());
    return 0;
  }

  /** Alternates between the builds, because an idle node shrinks its heap. */
  private static void warmUp(
      List<Row> rows,
      FlotillaTarget cluster,
      @Nullable FlotillaTarget other,
      Duration duration,
      Duration round) {
    for (int i = 0; i < Math.max(rows.size(), duration.dividedBy(round)); i++) {
      Row row = rows.get(i % rows.size());
      run(row.load, cluster, round);
      if (row.reference == null && other != null) {
        run(row.load, other, round);
      }
    }
  }

  private static LoadStats run(RequestLoad load, FlotillaTarget cluster, Duration duration) {
    LoadStats stats =
        load.run(
            IntStream.range(0, cluster.nodes()).mapToObj(cluster::plainPort).toList(), duration);
    if (stats.perSecond() == 0) {
      throw new BenchException(
          load.name() + " failed on " + cluster.name() + ": " + stats.errors());
    }
    return stats;
  }

  /** Measures a load and its reference in alternating rounds. */
  private static void measure(
      Row row,
      FlotillaTarget cluster,
      @Nullable FlotillaTarget other,
      int rounds,
      Duration round,
      ObjectNode result) {
    List<LoadStats> samples = new ArrayList<>();
    PairedRatios rates = new PairedRatios();
    PairedRatios latencies = new PairedRatios();
    RequestLoad reference = row.reference != null ? row.reference : row.load;
    FlotillaTarget referenceCluster = row.reference != null ? cluster : other;
    List<ProcessHandle> processes = cluster.processes();
    Rounds figures = new Rounds();
    long referenceErrors = 0;
    double entries = 0;
    for (int i = 0; i < rounds; i++) {
      entries -= NodeCounts.entries(cluster, processes);
      LoadStats sample = run(row.load, cluster, round);
      entries += NodeCounts.entries(cluster, processes);
      samples.add(sample);
      figures.add("per_second", sample.perSecond());
      figures.add("p50_millis", sample.percentileMillis(50));
      if (referenceCluster != null) {
        LoadStats base = run(reference, referenceCluster, round);
        figures.add("reference_per_second", base.perSecond());
        referenceErrors += base.errorCount();
        rates.add(sample.perSecond(), base.perSecond());
        latencies.add(sample.percentileMillis(50), base.percentileMillis(50));
      }
    }
    result
        .put("load", row.load.name())
        .put("clients", row.load.clients())
        .put(
            "entries_per_request",
            entries / samples.stream().mapToDouble(s -> s.perSecond() * s.seconds()).sum())
        .put("errors", samples.stream().mapToLong(LoadStats::errorCount).sum());
    figures.writeTo(result);
    if (referenceCluster != null) {
      result
          .put("compared_with", row.reference != null ? reference.name() : "other build")
          .put("reference_errors", referenceErrors)
          .put("rate_ratio", rates.median())
          .put(
              "rate_quartiles",
              String.format(
                  Locale.ROOT, "%.2f to %.2f", rates.lowerQuartile(), rates.upperQuartile()))
          .put("latency_ratio", latencies.median());
    }
  }

  /**
   * Kills a node that coordinates transactions, and returns the milliseconds until all their keys
   * have been written again. The node leads no shard, so the time includes no election.
   */
  private static double killCoordinator(FlotillaTarget cluster, TransactionLoads loads)
      throws IOException {
    int coordinator = cluster.nodes() - 1;
    ProcessHandle process = cluster.process(coordinator);
    for (int shard = 0; shard < SHARDS; shard++) {
      if (cluster.leaderOf(shard) == coordinator) {
        cluster.transfer(shard, 0);
      }
    }
    List<String> keys = loads.pairs(LOCKED_PAIRS);
    // The load ends when its connections break.
    Thread.ofVirtual()
        .start(() ->
            loads.msetAmong(keys).run(List.of(cluster.plainPort(coordinator)), UNLOCK_TIMEOUT));
    LockSupport.parkNanos(LOAD_BEFORE_KILL.toNanos());
    try (RespSocket survivor = new RespSocket(cluster.plainPort(0), UNLOCK_TIMEOUT)) {
      process.destroyForcibly();
      long killedNanos = System.nanoTime();
      for (String key : keys) {
        do {
          if (System.nanoTime() - killedNanos > UNLOCK_TIMEOUT.toNanos()) {
            throw new BenchException(
                key + " is still locked after " + UNLOCK_TIMEOUT.toSeconds() + " s");
          }
          survivor.write("SET", key, "unlocked");
          survivor.flush();
        } while (survivor.readFrame().type() == '-');
      }
      return (System.nanoTime() - killedNanos) / 1e6;
    }
  }
}
