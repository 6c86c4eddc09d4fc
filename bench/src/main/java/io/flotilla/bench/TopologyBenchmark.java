package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.RedirectFollowingLoad;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Measures leadership transfers, adding a node and losing a node. */
@Command(
    name = "nodes",
    description =
        "Measure leadership transfers, adding a fourth node with 1 GB (compared with"
            + " its dry run), and recovery from a lost node.")
final class TopologyBenchmark implements Callable<Integer> {
  private static final int SHARDS = 3;
  private static final int REBUILD_AFTER_SECONDS = 5;

  @Mixin private Options options = new Options();
  @Mixin private Shrink shrink = new Shrink();

  @Option(
      names = "--transfers",
      paramLabel = "N",
      description = "Number of leadership transfers. Default: 100, or 6 with --quick.")
  private int transfers;

  @Override
  public Integer call() throws IOException {
    Report report = new Report("nodes", options.flags());
    try (Workspace workspace = new Workspace()) {
      try (FlotillaTarget one = FlotillaTarget.start(workspace, 1)) {
        transfer(one, report);
      }
      try (FlotillaTarget cluster = FlotillaTarget.start(workspace, SHARDS)) {
        Process fourth = cluster.startSpare();
        try {
          fill(cluster);
          addNode(cluster, report);
          loseNode(cluster, fourth, report);
        } finally {
          fourth.destroyForcibly();
        }
      }
    }
    report.write(options.results());
    return 0;
  }

  /** The gap is the longest wait seen by any client. All clients write the same key. */
  private void transfer(FlotillaTarget cluster, Report report) {
    int count = transfers > 0 ? transfers : options.quick() ? 6 : 100;
    report.flag("transfers", count);
    String key = FailoverBenchmark.keyOfSlot(0);
    List<RedirectFollowingLoad.Stats> all = new ArrayList<>();
    try (RedirectFollowingLoad load =
        new RedirectFollowingLoad(cluster.port(), () -> new String[] {"INCR", key})) {
      Workspace.pause(options.measure());
      for (int i = 1; i <= count; i++) {
        int to = i % cluster.nodes();
        all.add(
            load.measureDuring(
                () -> {
                  cluster.transfer(0, to);
                  Workspace.pause(Duration.ofMillis(400));
                },
                0,
                1));
      }
    }
    List<Double> gaps =
        all.stream().map(RedirectFollowingLoad.Stats::blockedP99Millis).sorted().toList();
    report.addResult(cluster.name(), "transfer_gap_median_millis", Report.median(gaps));
    report.addResult(
        cluster.name(),
        "transfer_gap_p99_millis",
        gaps.get(Math.ceilDiv(gaps.size() * 99, 100) - 1));
    report.addResult(cluster.name(), "transfer_gap_worst_millis", gaps.getLast());
    report.addResult(
        cluster.name(),
        "transfer_errors",
        (double) all.stream().mapToLong(RedirectFollowingLoad.Stats::errors).sum());
  }

  private void fill(FlotillaTarget cluster) throws IOException {
    String kilobyte = "v".repeat(1000);
    for (ShardStatus shard : cluster.status().getShardsList()) {
      cluster.awaitHealthy();
      Iterator<String> keys =
          IntStream.iterate(0, i -> i + 1)
              .mapToObj(i -> "large:" + i)
              .filter(key -> {
                int slot = HashSlot.of(Ascii.bytes(key));
                return shard.getSlots(0).getFirst() <= slot && slot <= shard.getSlots(0).getLast();
              })
              .iterator();
      SlotMoveBenchmark.fill(
          cluster.clientPort(cluster.leaderOf(shard.getNumber())),
          shrink.apply(options.quick() ? 10_000 : 1_000_000) / SHARDS,
          i -> new String[] {"SET", keys.next(), kilobyte});
    }
    cluster.snapshot();
  }

  private void addNode(FlotillaTarget cluster, Report report) {
    String value = "v".repeat(Load.VALUE_BYTES);
    try (RedirectFollowingLoad load =
        new RedirectFollowingLoad(
            cluster.port(),
            () -> new String[] {"SET", "key:" + SlotMoveBenchmark.randomBelow(10_000), value})) {
      Workspace.pause(options.rowWarmUp());
      RedirectFollowingLoad.Stats before =
          load.measureDuring(() -> Workspace.pause(options.measure()), 0, 1);
      JsonNode plan =
          json(
              cluster.flotilla(
                  "node", "add", cluster.spareAdmin(), "--dry-run", "--output", "json"));
      RedirectFollowingLoad.Stats stats =
          load.measureDuring(
              () -> System.out.print(cluster.flotilla("node", "add", cluster.spareAdmin())),
              0,
              HashSlot.COUNT);
      JsonNode done =
          json(cluster.flotilla("operations", "--output", "json")).path("operations").path(0);
      report.row().set("add_steps", done.path("steps"));
      report.addResult(cluster.name(), "add_foretold_seconds", sum(plan, "expected_millis") / 1e3);
      report.addResult(cluster.name(), "add_seconds", stats.seconds());
      report.addResult(cluster.name(), "add_foretold_megabytes", sum(plan, "bytes_expected") / 1e6);
      report.addResult(cluster.name(), "add_megabytes", sum(done, "bytes_moved") / 1e6);
      report.addResult(
          cluster.name(), "add_throughput_ratio", stats.perSecond() / before.perSecond());
      report.addResult(cluster.name(), "add_errors", (double) stats.errors());
    }
  }

  private static JsonNode json(String output) {
    return new ObjectMapper().readTree(output.substring(output.indexOf('{')));
  }

  private static double sum(JsonNode operation, String field) {
    return operation
        .path("steps")
        .valueStream()
        .mapToDouble(step -> step.path(field).asDouble())
        .sum();
  }

  private static void loseNode(FlotillaTarget cluster, Process node, Report report) {
    cluster.flotilla("config", "set", "flotilla-rebuild-after", "" + REBUILD_AFTER_SECONDS);
    long begin = System.nanoTime();
    node.destroyForcibly();
    Workspace.await(
        "all shards are fully replicated again",
        Duration.ofMinutes(9),
        () -> {
          Workspace.pause(Duration.ofMillis(500));
          return cluster.status().getNodesCount() == cluster.nodes();
        });
    report.addResult(
        cluster.name(),
        "rebuild_seconds_beyond_the_setting",
        (System.nanoTime() - begin) / 1e9 - REBUILD_AFTER_SECONDS);
  }
}
