package io.flotilla.bench;

import io.flotilla.bench.load.KeyLoad;
import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.load.SlowPeriods.Period;
import io.flotilla.bench.pauses.Cause;
import io.flotilla.bench.pauses.FlightRecordings;
import io.flotilla.bench.pauses.Timeline;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaReplicaSet;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisReplicaSet;
import io.flotilla.bench.server.ReplicaSet;
import io.flotilla.bench.server.Workspace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures latency percentiles at a fixed rate, and finds the causes of slow requests.
 *
 * <p>The servers do not alternate, because the background work of one would lengthen the other's
 * tail.
 */
@Command(
    name = "tail",
    description = {
      "Measure latency percentiles of one shard at 5,000 requests per second, half of them writes.",
      "The peer is a Redis master with two replicas and AOF always. Rounds take 20 s. --only selects"
          + " among flotilla, other and redis."
    })
final class TailBenchmark implements Callable<Integer> {
  private static final int NODES = 3;
  private static final int PIPELINE = 16;
  private static final String REDIS = "redis";

  @Mixin private Options options = new Options();
  @Mixin private LoadFilter only = new LoadFilter();

  @Option(names = "--keys", paramLabel = "N", description = "Default: ${DEFAULT-VALUE}.")
  private int keys = 1_000_000;

  @Option(names = "--snapshots", description = "Start each round with BGREWRITEAOF.")
  private boolean snapshots;

  @Option(
      names = "--causes",
      description =
          "Add a round with JFR on each node, and name the cause of each wait above 5 ms. The"
              + " recordings are saved with the results.")
  private boolean causes;

  @Option(names = "--against", paramLabel = "DIR", description = "Also measure another build.")
  private @Nullable Path other;

  @Override
  public Integer call() throws IOException {
    if (keys < 1) {
      throw new BenchException("--keys must be positive, not " + keys);
    }
    RedisPrograms.requireInstalled();
    Path launcher = other == null ? null : FlotillaTarget.launcherIn(other);
    List<String> targets =
        only.apply(
            launcher == null ? List.of("flotilla", REDIS) : List.of("flotilla", "other", REDIS));
    Files.createDirectories(options.results());
    Report report = new Report("tail", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("quick", options.quick());
    report.flag("keys", keys);
    report.flag("snapshots", snapshots);
    report.flag("seconds per measurement", roundTime().toMillis() / 1e3);
    report.flag("seconds of warm-up", options.warmUp().toSeconds());
    for (String target : targets) {
      try (Workspace workspace = new Workspace();
          ReplicaSet servers =
              target.equals(REDIS)
                  ? new RedisReplicaSet(workspace, RedisPrograms.server(), NODES)
                  : new FlotillaReplicaSet(
                      workspace, NODES, target.equals("other") ? launcher : null)) {
        warmUp(servers);
        measure(servers, report.row().put("target", target));
        if (causes && servers instanceof FlotillaReplicaSet cluster) {
          findCauses(cluster, target, report);
        }
      }
    }
    report.printRows(
        "target", "p50_millis", "p99_millis", "p99.9_millis", "slowest_millis", "errors");
    if (causes) {
      report.printRows("target", "cause", "pauses", "percent_of_requests", "longest_millis");
    }
    report.write(options.results());
    return 0;
  }

  private Duration roundTime() {
    return options.measureOr(Duration.ofSeconds(options.quick() ? 2 : 20));
  }

  private KeyLoad load(ReplicaSet servers) {
    return new KeyLoad(servers.ports(), 0, keys, true);
  }

  /** Ends with the measured load, whose small entries take other paths than the loading. */
  private void warmUp(ReplicaSet servers) {
    load(servers).fill();
    servers.checkKeyCount(keys);
    Duration quarter = options.warmUp().dividedBy(4);
    load(servers).closedLoop(50, PIPELINE, quarter.dividedBy(4));
    load(servers).closedLoop(50, 1, quarter);
    load(servers).openLoop(options.warmUp().minus(quarter).minus(quarter.dividedBy(4)));
  }

  private LoadStats round(ReplicaSet servers) {
    if (snapshots) {
      Workspace.await(
          "the previous snapshot has been written",
          Duration.ofMinutes(10),
          () -> servers.call("INFO", "persistence").contains("aof_rewrite_in_progress:0"));
      servers.call("BGREWRITEAOF");
    }
    return load(servers).openLoop(roundTime());
  }

  private void measure(ReplicaSet servers, ObjectNode row) {
    Rounds rounds = new Rounds();
    long errors = 0;
    servers.newEvents();
    for (int i = 0; i < options.rounds(); i++) {
      LoadStats stats = round(servers);
      rounds.add("p50_millis", stats.percentileMillis(50));
      rounds.add("p99_millis", stats.percentileMillis(99));
      rounds.add("p99.9_millis", stats.percentileMillis(99.9));
      rounds.add("slowest_millis", stats.slowestMillis());
      errors += stats.errorCount();
    }
    rounds.writeTo(row.put("errors", errors));
    servers.newEvents().forEach(row::put);
    System.out.println(row);
  }

  private void findCauses(FlotillaReplicaSet cluster, String target, Report report) {
    FlightRecordings recordings = new FlightRecordings(cluster.processes());
    // Starting JFR discards some compiled code.
    load(cluster).openLoop(options.rowWarmUp());
    LoadStats stats = round(cluster);
    Timeline timeline = recordings.stop(options.results());
    stats
        .lateSends()
        .forEach(late -> timeline.add(Cause.SCHEDULING, late.startNanos(), late.endNanos()));
    Map<Cause, List<Period>> byCause = new EnumMap<>(Cause.class);
    for (Period period : stats.slowRequests()) {
      byCause.computeIfAbsent(timeline.causeOf(period), first -> new ArrayList<>()).add(period);
    }
    double requests = stats.perSecond() * stats.seconds();
    byCause.forEach((cause, periods) ->
        report
            .row()
            .put("target", target)
            .put("cause", cause.toString())
            .put("pauses", periods.size())
            .put(
                "percent_of_requests",
                100 * periods.stream().mapToLong(Period::requests).sum() / requests)
            .put(
                "longest_millis",
                periods.stream().mapToLong(Period::longestNanos).max().orElseThrow() / 1e6));
  }
}
