package io.flotilla.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Several shards on three nodes beside Redis Cluster, with keys of all slots. Not by
 * redis-benchmark: that writes to one slot of each master, so to three shards however many there
 * are.
 */
@Command(
    name = "shards",
    description = "Keys of all slots on 3 and 16 shards, beside a Redis Cluster of 3 + 3.")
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
      description = "How many shards. Default: ${DEFAULT-VALUE}.",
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
          Meter meter = Meter.overAllSlots();
          meter.warmUp(ours, LOADS, options.warmUp());
          LOADS.forEach(load -> compare(meter, load, ours, theirs, report));
        }
      }
    }
    report.write(options.results());
    return 0;
  }

  private void compare(Meter meter, Load load, Target ours, Target theirs, Report report) {
    meter.warmUp(ours, List.of(load), options.warmUpOfRow());
    List<Sample> our = new ArrayList<>();
    List<Sample> their = new ArrayList<>();
    for (int round = 0; round < options.rounds(); round++) {
      our.add(meter.measure(ours, load, options.measure()));
      their.add(meter.measure(theirs, load, options.measure()));
    }
    String name = "set_pipeline_" + load.pipeline();
    Sample median = Sample.median(our);
    report.figure(ours.name(), name + "_per_second", median.perSecond());
    report.figure(ours.name(), name + "_p99_millis", median.p99Millis());
    report.figure(
        ours.name(),
        name + "_of_redis_cluster",
        median.perSecond() / Sample.median(their).perSecond());
  }
}
