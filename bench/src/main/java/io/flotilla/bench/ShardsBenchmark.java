package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Compares several shards on three nodes with Redis Cluster, using keys in all slots. Does not use
 * redis-benchmark, which writes to one slot per master and so would reach only three shards.
 */
@Command(
    name = "shards",
    description =
        "Compare 3 and 16 shards with a Redis Cluster of 3 masters with 2 replicas each,"
            + " using keys in all slots.")
final class ShardsBenchmark implements Callable<Integer> {
  private static final int KEYS = 100_000;
  private static final int CLIENTS = 50;

  private static final List<Load> LOADS =
      List.of(
          new Load(Load.Kind.SET, CLIENTS, 1, KEYS),
          new Load(Load.Kind.SET, CLIENTS, 16, KEYS),
          new Load(Load.Kind.GET, CLIENTS, 1, KEYS));

  @Mixin private Options options = new Options();
  @Mixin private LoadFilter only = new LoadFilter();

  @Option(
      names = "--shards",
      paramLabel = "LIST",
      split = ",",
      description = "Shard counts, separated by commas. Default: ${DEFAULT-VALUE}.",
      defaultValue = "3,16")
  private List<Integer> counts = List.of(3, 16);

  @Option(
      names = "--replicas",
      paramLabel = "N",
      description =
          "Replicas of each Redis master. Default: ${DEFAULT-VALUE}, which keeps as many copies as"
              + " Flotilla.",
      defaultValue = "2")
  private int replicas = 2;

  @Override
  public Integer call() {
    List<Load> loads = only.apply(LOADS);
    if (replicas < 0) {
      throw new BenchException("--replicas must not be negative");
    }
    Report report = new Report("shards", options.flags());
    report.flag("replicas per Redis master", replicas);
    try (Workspace workspace = new Workspace();
        Target theirs = RedisTarget.cluster(workspace, replicas)) {
      LoadRunner runner = LoadRunner.overAllSlots();
      LoadRunner.fillAllSlots(theirs, KEYS);
      for (int shards : counts) {
        try (FlotillaTarget ours = FlotillaTarget.start(workspace, shards)) {
          ours.awaitHealthy();
          LoadRunner.fillAllSlots(ours, KEYS);
          runner.warmUp(ours, loads, options.warmUp());
          loads.forEach(load -> compare(runner, load, ours, theirs, report));
        }
      }
    }
    report.write(options.results());
    return 0;
  }

  private void compare(LoadRunner runner, Load load, Target ours, Target theirs, Report report) {
    runner.warmUp(ours, List.of(load), options.rowWarmUp());
    List<Sample> our = new ArrayList<>();
    List<Sample> their = new ArrayList<>();
    PairedRatios ratios = new PairedRatios();
    for (int round = 0; round < options.rounds(); round++) {
      our.add(runner.measure(ours, load, options.measure()));
      their.add(runner.measure(theirs, load, options.measure()));
      ratios.add(our.getLast().perSecond(), their.getLast().perSecond());
    }
    String name = load.kind().name().toLowerCase(Locale.ROOT) + "_pipeline_" + load.pipeline();
    Sample median = Sample.median(our);
    Sample theirMedian = Sample.median(their);
    report.addResult(ours.name(), name + "_per_second", median.perSecond());
    report.addResult(ours.name(), name + "_p99_millis", median.p99Millis());
    report.addResult(ours.name(), name + "_cpu_micros", median.cpuMicros());
    report.addResult(ours.name(), name + "_redis_per_second", theirMedian.perSecond());
    report.addResult(ours.name(), name + "_redis_cpu_micros", theirMedian.cpuMicros());
    report.addResult(ours.name(), name + "_of_redis_cluster", ratios.median());
  }
}
