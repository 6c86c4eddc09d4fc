package io.flotilla.bench;

import io.flotilla.bench.load.BackgroundSubscriber;
import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/**
 * A/B benchmark that reports the ratio of this build's throughput to another build's.
 *
 * <p>Both clusters stay up throughout and are measured in short alternating rounds, with the other
 * one idle. The order flips after each pair. On a shared host two full runs differ by 10% or more;
 * the median of a dozen pairs varies by only a few percent.
 */
@Command(
    name = "against",
    description =
        "Compare this build's throughput with another build's, in short alternating rounds.")
final class AgainstBenchmark implements Callable<Integer> {
  private static final int KEYS = 100_000;

  private static final List<Load> LOADS =
      List.of(
          new Load(Load.Kind.SET, 50, 1, KEYS),
          new Load(Load.Kind.SET, 50, 16, KEYS),
          new Load(Load.Kind.SET, 50, 64, KEYS),
          new Load(Load.Kind.GET, 50, 1, KEYS),
          new Load(Load.Kind.GET, 50, 16, KEYS),
          new Load(Load.Kind.GET, 50, 64, KEYS));

  /** Fewer keys shorten the preparation of each of the many rounds. */
  private static final int PLAIN_KEYS = 10_000;

  private static final List<Load> PLAIN_LOADS =
      List.of(
          new Load(Load.Kind.SET, 50, 1, PLAIN_KEYS),
          new Load(Load.Kind.SET, 50, 16, PLAIN_KEYS),
          new Load(Load.Kind.GET, 50, 1, PLAIN_KEYS),
          new Load(Load.Kind.GET, 50, 16, PLAIN_KEYS),
          new Load(Load.Kind.PUBLISH, 50, 1, 1),
          new Load(Load.Kind.PUBLISH, 50, 16, 1));

  @Mixin private Options options = new Options();

  @Parameters(
      paramLabel = "DIR",
      description = "Build to compare with: a source tree or an unpacked distribution.")
  private Path other = Path.of("");

  @Option(
      names = "--pairs",
      paramLabel = "N",
      description = "Pairs of rounds per load. Default: 12, or 2 with --quick.")
  private int pairs;

  @Option(
      names = "--shards",
      paramLabel = "LIST",
      split = ",",
      description = "Shard counts, separated by commas. Default: ${DEFAULT-VALUE}.",
      defaultValue = "1")
  private List<Integer> counts = List.of(1);

  @Option(
      names = "--plain",
      description =
          "Compare SET, GET and PUBLISH at the cluster port and at the plain ports of the leader and a follower.")
  private boolean plain;

  @Mixin private LoadFilter only = new LoadFilter();

  @Override
  public Integer call() throws IOException {
    if (plain && !counts.equals(List.of(1))) {
      throw new BenchException("--plain measures one shard; omit --shards");
    }
    Path launcher = FlotillaTarget.launcherIn(other);
    List<Load> loads = only.apply(plain ? PLAIN_LOADS : LOADS);
    Report report = new Report("against", options.flags());
    List<List<String>> table = new ArrayList<>();
    table.add(
        List.of(
            "load",
            "port",
            "shards",
            "this",
            "other",
            "ratio",
            "quartiles",
            "pairs",
            "CPU us/op",
            "stolen"));
    if (plain) {
      comparePorts(launcher, loads, report, table);
    } else {
      compareShardCounts(launcher, loads, report, table);
    }
    System.out.println();
    Report.print(table);
    report.write(options.results());
    return 0;
  }

  private void compareShardCounts(
      Path launcher, List<Load> loads, Report report, List<List<String>> table) {
    for (int shards : counts) {
      try (Workspace workspace = new Workspace();
          FlotillaTarget theirs = FlotillaTarget.start(workspace, shards, "other", launcher);
          FlotillaTarget ours = FlotillaTarget.startWith(workspace, shards, "this", Map.of())) {
        LoadRunner runner = LoadRunner.overAllSlots();
        for (FlotillaTarget target : List.of(ours, theirs)) {
          target.awaitHealthy();
          LoadRunner.fillAllSlots(target, KEYS);
        }
        warmUp(runner, loads, List.of(ours), List.of(theirs), options.warmUp());
        for (Load load : loads) {
          measure(runner, load, shards, ours, theirs, report, table);
        }
      }
    }
  }

  private void comparePorts(
      Path launcher, List<Load> loads, Report report, List<List<String>> table) throws IOException {
    try (Workspace workspace = new Workspace();
        FlotillaTarget theirs = FlotillaTarget.startPlain(workspace, 1, "other", launcher);
        FlotillaTarget ours = FlotillaTarget.startPlain(workspace, 1)) {
      LoadRunner runner = LoadRunner.overAllSlots();
      List<Target> our = filledPorts(ours);
      List<Target> their = filledPorts(theirs);
      warmUp(runner, loads, our, their, options.warmUp());
      for (Load load : loads) {
        for (int i = 0; i < our.size(); i++) {
          if (load.kind() != Load.Kind.PUBLISH) {
            measure(runner, load, 1, our.get(i), their.get(i), report, table);
            continue;
          }
          try (BackgroundSubscriber first = subscribe(ours, our.get(i));
              BackgroundSubscriber second = subscribe(theirs, their.get(i))) {
            measure(runner, load, 1, our.get(i), their.get(i), report, table);
            first.requireConnected();
            second.requireConnected();
          }
        }
      }
    }
  }

  private static List<Target> filledPorts(FlotillaTarget cluster) {
    cluster.awaitHealthy();
    LoadRunner.fillAllSlots(cluster, PLAIN_KEYS);
    return PlainPort.withClusterPort(cluster);
  }

  /**
   * Warms up both builds in alternating rounds. An idle node shrinks its heap, so a build that
   * waited for the other's whole warm-up would start at a disadvantage.
   */
  private void warmUp(
      LoadRunner runner, List<Load> loads, List<Target> ours, List<Target> theirs, Duration each) {
    for (int i = 0; i < Math.max(1, each.dividedBy(round())); i++) {
      Load load = loads.get(i % loads.size());
      int port = i / loads.size() % ours.size();
      runner.measure(ours.get(port), load, round());
      runner.measure(theirs.get(port), load, round());
    }
  }

  /** Subscribes at the publishers' kind of port, on the follower that has no publishers. */
  private static BackgroundSubscriber subscribe(FlotillaTarget cluster, Target publishers)
      throws IOException {
    int node = (cluster.leaderOf(0) + 2) % cluster.nodes();
    int port = publishers instanceof PlainPort ? cluster.plainPort(node) : cluster.clientPort(node);
    return new BackgroundSubscriber(port, Load.key(0));
  }

  private void measure(
      LoadRunner runner,
      Load load,
      int shards,
      Target ours,
      Target theirs,
      Report report,
      List<List<String>> table) {
    warmUp(runner, List.of(load), List.of(ours), List.of(theirs), options.rowWarmUp());
    PairedRatios ratios = new PairedRatios();
    List<Sample> our = new ArrayList<>();
    List<Sample> their = new ArrayList<>();
    for (int pair = 0; pair < pairs(); pair++) {
      if (pair % 2 == 0) {
        our.add(runner.measure(ours, load, round()));
        their.add(runner.measure(theirs, load, round()));
      } else {
        their.add(runner.measure(theirs, load, round()));
        our.add(runner.measure(ours, load, round()));
      }
      ratios.add(our.getLast().perSecond(), their.getLast().perSecond());
    }
    Sample ourMedian = Sample.median(our);
    Sample theirMedian = Sample.median(their);
    String port = ours instanceof PlainPort at ? "plain, " + at.role() : "cluster";
    String quartiles =
        Report.ratio(ratios.lowerQuartile()) + " to " + Report.ratio(ratios.upperQuartile());
    table.add(
        List.of(
            load.toString(),
            port,
            Integer.toString(shards),
            Report.rate(ourMedian.perSecond()),
            Report.rate(theirMedian.perSecond()),
            Report.ratio(ratios.median()),
            quartiles,
            Integer.toString(ratios.all().size()),
            String.format(
                Locale.ROOT, "%.1f, %.1f", ourMedian.cpuMicros(), theirMedian.cpuMicros()),
            Report.percents(ourMedian.stolenPercent(), theirMedian.stolenPercent())));
    System.out.println(
        load + ", " + port + ": " + Report.ratio(ratios.median()) + " (" + quartiles + ")");
    ObjectNode node = report.row();
    node.put("load", load.toString());
    node.put("port", port);
    node.put("shards", shards);
    node.put("this_cpu_micros", ourMedian.cpuMicros());
    node.put("other_cpu_micros", theirMedian.cpuMicros());
    node.put("this_per_second", ourMedian.perSecond());
    node.put("other_per_second", theirMedian.perSecond());
    node.put("ratio_median", ratios.median());
    node.put("ratio_lower_quartile", ratios.lowerQuartile());
    node.put("ratio_upper_quartile", ratios.upperQuartile());
    var all = node.putArray("all_ratios");
    ratios.all().forEach(all::add);
  }

  private int pairs() {
    return pairs > 0 ? pairs : options.quick() ? 2 : 12;
  }

  /** Rounds are short so that both rounds of a pair see the same background load. */
  private Duration round() {
    return options.measureOr(Duration.ofSeconds(options.quick() ? 1 : 3));
  }
}
