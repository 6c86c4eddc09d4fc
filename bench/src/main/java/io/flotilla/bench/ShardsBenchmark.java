package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.util.ArrayList;
import java.util.List;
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
        "Compare 3 and 16 shards with a Redis Cluster of 3 masters and 3 replicas,"
            + " using keys in all slots.")
final class ShardsBenchmark implements Callable<Integer> {
  private static final int KEYS = 100_000;
  private static final int CLIENTS = 50;

  private static final List<Load> LOADS =
      List.of(
          new Load(Load.Kind.SET, CLIENTS, 1, KEYS), new Load(Load.Kind.SET, CLIENTS, 16, KEYS));

  @Mixin private Options options = new Options();

  @Option(
      names = "--shards",
      paramLabel = "LIST",
      split = ",",
      description = "Shard counts, separated by commas. Default: ${DEFAULT-VALUE}.",
      defaultValue = "3,16")
  private List<Integer> counts = List.of(3, 16);

  @Override
  public Integer call() {
    Report report = new Report("shards", options.flags());
    try (Workspace workspace = new Workspace();
        Target theirs = RedisTarget.cluster(workspace)) {
      for (int shards : counts) {
        try (FlotillaTarget ours = FlotillaTarget.start(workspace, shards)) {
          ours.awaitHealthy();
          LoadRunner runner = LoadRunner.overAllSlots();
          runner.warmUp(ours, LOADS, options.warmUp());
          LOADS.forEach(load -> compare(runner, load, ours, theirs, report));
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
    for (int round = 0; round < options.rounds(); round++) {
      our.add(runner.measure(ours, load, options.measure()));
      their.add(runner.measure(theirs, load, options.measure()));
    }
    String name = "set_pipeline_" + load.pipeline();
    Sample median = Sample.median(our);
    report.addResult(ours.name(), name + "_per_second", median.perSecond());
    report.addResult(ours.name(), name + "_p99_millis", median.p99Millis());
    report.addResult(
        ours.name(),
        name + "_of_redis_cluster",
        median.perSecond() / Sample.median(their).perSecond());
  }
}
