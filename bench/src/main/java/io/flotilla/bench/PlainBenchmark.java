package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Measures the cost of forwarding, on one shard whose leader also serves the cluster port. */
@Command(
    name = "plain",
    description =
        "Compare SET and GET at the plain ports of the leader and a follower with the cluster port.")
final class PlainBenchmark implements Callable<Integer> {
  private static final int KEYS = 100_000;
  private static final List<Load> LOADS =
      List.of(
          new Load(Load.Kind.SET, 50, 1, KEYS),
          new Load(Load.Kind.SET, 50, 16, KEYS),
          new Load(Load.Kind.GET, 50, 1, KEYS),
          new Load(Load.Kind.GET, 50, 16, KEYS));

  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Duration round = options.measureOr(Duration.ofMillis(options.quick() ? 300 : 2000));
    Duration warmUp = options.warmUpOr(Duration.ofSeconds(options.quick() ? 1 : 24));
    Report report = new Report("plain", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("seconds per measurement", round.toMillis() / 1e3);
    report.flag("seconds of warm-up of each port", warmUp.toSeconds());
    try (Workspace workspace = new Workspace();
        FlotillaTarget cluster = FlotillaTarget.startPlain(workspace, 1)) {
      cluster.awaitHealthy();
      List<Target> ports = PlainPort.withClusterPort(cluster);
      LoadRunner runner = new LoadRunner();
      LoadRunner.fill(cluster, KEYS);
      ports.forEach(port -> runner.warmUp(port, LOADS, warmUp));
      List<List<String>> table = new ArrayList<>();
      table.add(List.of("load", "cluster port", "plain at the leader", "plain at a follower"));
      LOADS.forEach(load -> table.add(compare(runner, load, ports, round, report)));
      Report.print(table);
    }
    report.write(options.results());
    return 0;
  }

  /** Measures the cluster port and the two plain ports in alternating rounds. */
  private List<String> compare(
      LoadRunner runner, Load load, List<Target> ports, Duration round, Report report) {
    List<Double> rates = new ArrayList<>();
    PairedRatios atLeader = new PairedRatios();
    PairedRatios atFollower = new PairedRatios();
    for (int i = 0; i < options.rounds(); i++) {
      double leaderRate = runner.measure(ports.get(1), load, round).perSecond();
      rates.add(runner.measure(ports.get(0), load, round).perSecond());
      atLeader.add(leaderRate, rates.getLast());
      atFollower.add(runner.measure(ports.get(2), load, round).perSecond(), rates.getLast());
    }
    report
        .row()
        .put("load", load.toString())
        .put("per_second", Report.median(rates))
        .put("leader_of_cluster_port", atLeader.median())
        .put("follower_of_cluster_port", atFollower.median());
    return List.of(
        load.toString(),
        Report.rate(Report.median(rates)),
        Report.ratio(atLeader.median()),
        Report.ratio(atFollower.median()));
  }
}
