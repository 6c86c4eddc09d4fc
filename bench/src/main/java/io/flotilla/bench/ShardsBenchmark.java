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
import tools.jackson.databind.node.ObjectNode;

/**
 * Compares several shards on three nodes with Redis Cluster, using keys in all slots. Does not use
 * redis-benchmark, which writes to one slot per master and so would reach only three shards.
 */
@Command(
    name = "shards",
    description =
        "Compare 3 and 16 shards with a Redis Cluster of 3 masters with 2 replicas each,"
            + " and 3 shards also with one redis-server, using keys in all slots.")
final class ShardsBenchmark implements Callable<Integer> {
  private static final int KEYS = 100_000;
  private static final int CLIENTS = 50;

  /** The default of {@code flotilla up}, which is also compared with one redis-server. */
  private static final int DEFAULT_SHARDS = 3;

  private static final List<Load> LOADS =
      List.of(
          new Load(Load.Kind.SET, CLIENTS, 1, KEYS),
          new Load(Load.Kind.SET, CLIENTS, 16, KEYS),
          new Load(Load.Kind.GET, CLIENTS, 1, KEYS),
          new Load(Load.Kind.GET, CLIENTS, 16, KEYS));

  @Mixin private Options options = new Options();
  @Mixin private LocalReadsOption localReads = new LocalReadsOption();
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

  private final LoadRunner runner = LoadRunner.overAllSlots();

  @Override
  public Integer call() {
    List<Load> loads = only.apply(LOADS);
    if (replicas < 0) {
      throw new BenchException("--replicas must not be negative");
    }
    Report report = new Report("shards", options.flags());
    report.flag("replicas per Redis master", replicas);
    try (Workspace workspace = new Workspace();
        Target cluster = RedisTarget.cluster(workspace, replicas);
        Target server = RedisTarget.aofAlways(workspace)) {
      LoadRunner.fillAllSlots(cluster, KEYS);
      LoadRunner.fillAllSlots(server, KEYS);
      for (int shards : counts) {
        try (FlotillaTarget ours = FlotillaTarget.start(workspace, shards)) {
          List<Target> targets =
              shards == DEFAULT_SHARDS ? List.of(ours, cluster, server) : List.of(ours, cluster);
          Retries retries = new Retries(ours::awaitHealthy);
          ours.awaitHealthy();
          localReads.apply(ours, report);
          retries.run(() -> LoadRunner.fillAllSlots(ours, KEYS));
          retries.run(() -> runner.warmUp(ours, loads, options.warmUp()));
          loads.forEach(load -> compare(load, shards, targets, retries, report));
          report.row().put("target", ours.name()).put("repeated_rounds", retries.count());
        }
      }
    }
    System.out.println();
    report.printRows("load", "shards", "target", "per_second", "p99_millis", "cpu_micros");
    report.write(options.results());
    return 0;
  }

  /** Measures the targets in alternating rounds. The first two are Flotilla and Redis Cluster. */
  private void compare(
      Load load, int shards, List<Target> targets, Retries retries, Report report) {
    Target ours = targets.getFirst();
    retries.run(() -> runner.warmUp(ours, List.of(load), options.rowWarmUp()));
    List<List<Sample>> samples = new ArrayList<>();
    targets.forEach(target -> samples.add(new ArrayList<>()));
    for (int round = 0; round < options.rounds(); round++) {
      for (int i = 0; i < targets.size(); i++) {
        Target target = targets.get(i);
        samples.get(i).add(retries.get(() -> runner.measure(target, load, options.measure())));
      }
    }
    for (int i = 0; i < targets.size(); i++) {
      Rounds rounds = new Rounds();
      samples.get(i).forEach(rounds::add);
      ObjectNode row = report.row().put("target", targets.get(i).name());
      rounds.writeTo(row.put("shards", shards).put("load", load.toString()));
    }
    summarize(load, ours, samples.get(0), samples.get(1), report);
  }

  private static void summarize(
      Load load, Target ours, List<Sample> our, List<Sample> their, Report report) {
    PairedRatios ratios = new PairedRatios();
    for (int round = 0; round < our.size(); round++) {
      ratios.add(our.get(round).perSecond(), their.get(round).perSecond());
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
