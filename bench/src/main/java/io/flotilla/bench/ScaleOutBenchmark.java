package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.PipelineLoad;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.ClusterSet;
import io.flotilla.bench.server.ClusterSet.Layout;
import io.flotilla.bench.server.NodeCounts;
import io.flotilla.bench.server.NodeCounts.Count;
import io.flotilla.bench.server.StolenTime;
import io.flotilla.bench.server.Workspace;
import io.flotilla.node.peer.FramePurpose;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures how the work per command changes with the number of nodes.
 *
 * <p>All nodes share this host, so the rate cannot grow with their number. The control has as many
 * nodes and clients, and so the same contention, in independent three-node clusters, which scale
 * perfectly by definition. It runs after the cluster has stopped, because idle nodes use CPU too.
 */
@Command(
    name = "scale-out",
    description = {
      "Measure SET, GET, PUBLISH and idle work on 3, 6 and 9 nodes, and on a control of as many"
          + " nodes in independent three-node clusters.",
      "Counts per command are sums over all nodes. I/O system calls are those of /proc/PID/io,"
          + " which omits send and recv. CPU time excludes the JIT compiler. The projected rate is"
          + " the commands per CPU second of the busiest node. --warm-up applies per three nodes."
    })
final class ScaleOutBenchmark implements Callable<Integer> {
  private static final int CONTROL_NODES = 3;
  private static final int KEYS_PER_NODE = 5000;
  private static final Duration WARM_UP_STEP = Duration.ofSeconds(1);

  private static final List<Count> COSTS =
      List.of(Count.FRAMES, Count.LINK_WRITES, Count.FSYNCS, Count.IO_SYSCALLS, Count.CPU_MICROS);

  private static final List<Count> FRAMES_BY_PURPOSE =
      Stream.of(FramePurpose.values()).map(Count::of).toList();

  @Mixin private Options options = new Options();
  @Mixin private LoadFilter only = new LoadFilter();

  @Option(
      names = "--nodes",
      paramLabel = "LIST",
      split = ",",
      defaultValue = "3,6,9",
      description = "Cluster sizes, which are multiples of 3. Default: ${DEFAULT-VALUE}.")
  private List<Integer> sizes = List.of();

  @Option(
      names = "--clients",
      paramLabel = "N",
      description = "Clients per node, without pipelining. Default: ${DEFAULT-VALUE}.")
  private int clientsPerNode = 16;

  @Option(names = "--no-control", description = "Do not measure the independent clusters.")
  private boolean noControl;

  @Option(
      names = "--shards",
      paramLabel = "N",
      description = "Shards per node. Default: ${DEFAULT-VALUE}.")
  private int shardsPerNode = 1;

  @Option(names = "--plain", description = "Send the load to the plain ports, which forward it.")
  private boolean plain;

  @Override
  public Integer call() {
    if (sizes.stream().anyMatch(nodes -> nodes < 1 || nodes % CONTROL_NODES != 0)) {
      throw new BenchException("--nodes must be positive multiples of 3, not " + sizes);
    }
    if (clientsPerNode < 1) {
      throw new BenchException("--clients must be positive, not " + clientsPerNode);
    }
    if (shardsPerNode < 1) {
      throw new BenchException("--shards must be positive, not " + shardsPerNode);
    }
    List<Load.Kind> kinds = only.apply(List.of(Load.Kind.SET, Load.Kind.GET, Load.Kind.PUBLISH));
    Report report = new Report("scale-out", options.flags());
    report.flag("clients per node", clientsPerNode);
    report.flag("shards per node", shardsPerNode);
    report.flag("ports", plain ? "plain" : "cluster");
    sizes.forEach(nodes -> compare(nodes, kinds, report));
    print(report);
    report.write(options.results());
    return 0;
  }

  private void compare(int nodes, List<Load.Kind> kinds, Report report) {
    List<ObjectNode> rows = measure(1, layout(nodes), kinds, report);
    if (nodes == CONTROL_NODES) {
      return;
    }
    List<ObjectNode> control =
        noControl
            ? List.of()
            : measure(nodes / CONTROL_NODES, layout(CONTROL_NODES), kinds, report);
    relate(rows, control);
  }

  private Layout layout(int nodes) {
    return new Layout(nodes, nodes * shardsPerNode, plain);
  }

  private static void relate(List<ObjectNode> rows, List<ObjectNode> control) {
    for (int i = 0; i < control.size(); i++) {
      rows.get(i).put("of_control", rate(rows.get(i)) / rate(control.get(i)));
    }
  }

  /** Starts the clusters, and returns one row for each kind of load. */
  private List<ObjectNode> measure(int count, Layout layout, List<Load.Kind> kinds, Report report) {
    String target = count + " x " + layout.nodes() + " nodes";
    int keys = KEYS_PER_NODE * layout.nodes();
    try (Workspace workspace = new Workspace();
        ClusterSet set = new ClusterSet(workspace, count, layout)) {
      set.clusters().forEach(cluster -> LoadRunner.fillAllSlots(cluster, keys));
      List<Load> loads =
          kinds.stream()
              .map(kind -> new Load(kind, clientsPerNode * set.nodes(), 1, keys))
              .toList();
      warmUp(set, loads, options.warmUp().multipliedBy(set.nodes() / CONTROL_NODES));
      List<ObjectNode> rows = new ArrayList<>();
      for (Load load : loads) {
        warmUp(set, List.of(load), options.rowWarmUp());
        Retries retries = new Retries(set::awaitHealthy);
        Rounds rounds = new Rounds();
        for (int i = 0; i < options.rounds(); i++) {
          retries.get(() -> round(set, load)).forEach(rounds::add);
        }
        ObjectNode row = report.row().put("target", target).put("load", load.kind().name());
        row.put("clusters", count).put("nodes", set.nodes());
        rounds.writeTo(row.put("repeated_rounds", retries.count()));
        System.out.println(target + ", " + load + ": " + Report.rate(rate(row)) + "/s");
        rows.add(row);
      }
      measureIdle(set, target, report);
      return rows;
    }
  }

  private void warmUp(ClusterSet set, List<Load> loads, Duration duration) {
    for (int step = 0; step < duration.dividedBy(WARM_UP_STEP); step++) {
      Load load = loads.get(step % loads.size());
      new Retries(set::awaitHealthy).run(() -> generator(set, load).runFor(WARM_UP_STEP));
    }
  }

  private PipelineLoad generator(ClusterSet set, Load load) {
    return plain
        ? PipelineLoad.atPlainPorts(set.plainPorts(), load)
        : PipelineLoad.across(set.clusters(), load);
  }

  private Map<String, Double> round(ClusterSet set, Load load) {
    set.awaitHealthy();
    PipelineLoad generator = generator(set, load);
    List<NodeCounts> before = set.counts();
    StolenTime stolen = StolenTime.now();
    Sample sample = generator.runFor(options.measure());
    Map<String, Double> figures =
        perCommand(load.kind(), generator.sent(), set.countsSince(before));
    figures.put("per_second", sample.perSecond());
    figures.put("p99_millis", sample.p99Millis());
    figures.put("stolen_percent", stolen.percentUntil(StolenTime.now()));
    return figures;
  }

  /** Relates the nodes' work to the commands that all of them served together. */
  static Map<String, Double> perCommand(Load.Kind kind, long commands, List<NodeCounts> work) {
    Map<String, Double> figures = new LinkedHashMap<>();
    if (kind == Load.Kind.SET) {
      figures.put("commands_per_entry", commands / sum(work, Count.ENTRIES));
    } else if (kind == Load.Kind.GET) {
      figures.put("commands_per_read_index", commands / sum(work, Count.READ_INDEX_ROUNDS));
    }
    for (Count cost : Count.values()) {
      figures.put(name(cost) + "_per_command", sum(work, cost) / commands);
      figures.put("busiest_node_" + name(cost) + "_per_command", max(work, cost) / commands);
    }
    figures.put("projected_per_second", commands * 1e6 / max(work, Count.CPU_MICROS));
    return figures;
  }

  /** Measures heartbeats, health reports and other periodic work. */
  private void measureIdle(ClusterSet set, String target, Report report) {
    List<NodeCounts> before = set.counts();
    long startNanos = System.nanoTime();
    Workspace.pause(options.measure().multipliedBy(options.rounds()));
    List<NodeCounts> work = set.countsSince(before);
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    ObjectNode mean = report.row().put("target", target).put("load", "idle, mean node");
    ObjectNode busiest = report.row().put("target", target).put("load", "idle, busiest node");
    for (Count count : Count.values()) {
      mean.put(name(count) + "_per_second", sum(work, count) / set.nodes() / seconds);
      busiest.put(name(count) + "_per_second", max(work, count) / seconds);
    }
  }

  private static void print(Report report) {
    report.printRows(
        "target",
        "load",
        "per_second",
        "of_control",
        "projected_per_second",
        "commands_per_entry",
        "commands_per_read_index",
        "repeated_rounds");
    for (String unit : List.of("_per_command", "_per_second")) {
      for (List<Count> counts : List.of(COSTS, FRAMES_BY_PURPOSE)) {
        List<String> fields = new ArrayList<>(List.of("target", "load"));
        counts.forEach(count -> fields.add(name(count) + unit));
        report.printRows(fields.toArray(String[]::new));
      }
    }
  }

  private static double rate(ObjectNode row) {
    return row.path("per_second").asDouble();
  }

  private static double sum(List<NodeCounts> work, Count count) {
    return work.stream().mapToDouble(node -> node.get(count)).sum();
  }

  private static double max(List<NodeCounts> work, Count count) {
    return work.stream().mapToDouble(node -> node.get(count)).max().orElseThrow();
  }

  private static String name(Count count) {
    return count.name().toLowerCase(Locale.ROOT);
  }
}
