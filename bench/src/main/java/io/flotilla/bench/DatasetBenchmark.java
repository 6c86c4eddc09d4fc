package io.flotilla.bench;

import io.flotilla.bench.load.KeyLoad;
import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaReplicaSet;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisReplicaSet;
import io.flotilla.bench.server.ReplicaSet;
import io.flotilla.bench.server.Workspace;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures one shard at several sizes while its dataset grows, and then Redis with as many copies.
 *
 * <p>The servers do not alternate: six copies of the dataset may not fit in memory, and one's
 * snapshots or AOF rewrites would continue into the other's rounds.
 */
@Command(
    name = "dataset",
    description = {
      "Measure rates, latency and resident memory while one shard grows to 20 million keys.",
      "The peer is a Redis master with two replicas and AOF always. The default sizes need a host"
          + " with 24 GB of memory. Rounds of GET take half of --seconds."
    })
final class DatasetBenchmark implements Callable<Integer> {
  private static final int NODES = 3;
  private static final int PIPELINE = 16;

  @Mixin private Options options = new Options();

  @Option(
      names = "--keys",
      paramLabel = "LIST",
      split = ",",
      description =
          "Numbers of keys, in ascending order. Default: 100000,1000000,5000000,20000000, or a"
              + " hundredth of those with --quick.")
  private List<Integer> givenSizes = List.of();

  @Override
  public Integer call() {
    List<Integer> sizes = sizes();
    RedisPrograms.requireInstalled();
    Report report = new Report("dataset", options.flags());
    report.flag("seconds of warm-up of each row", settleTime().toSeconds());
    report.flag("open-loop requests per second", KeyLoad.OPEN_LOOP_RATE);
    measure("flotilla", workspace -> new FlotillaReplicaSet(workspace, NODES), sizes, report);
    measure(
        "redis",
        workspace -> new RedisReplicaSet(workspace, RedisPrograms.server(), NODES),
        sizes,
        report);
    report.printRows(
        "target",
        "keys",
        "writes_per_second",
        "reads_per_second",
        "open_loop_p99_millis",
        "resident_mib",
        "errors",
        "elections");
    report.write(options.results());
    return 0;
  }

  private List<Integer> sizes() {
    if (givenSizes.isEmpty()) {
      return Stream.of(100_000, 1_000_000, 5_000_000, 20_000_000)
          .map(keys -> options.quick() ? keys / 100 : keys)
          .toList();
    }
    if (givenSizes.getFirst() < 1
        || !givenSizes.equals(givenSizes.stream().distinct().sorted().toList())) {
      throw new BenchException("--keys must be positive and ascending, not " + givenSizes);
    }
    return givenSizes;
  }

  private Duration settleTime() {
    return options.rowWarmUpOr(Duration.ofSeconds(options.quick() ? 1 : 5));
  }

  /** Adds a row for each size. Keeps the servers' logs if it fails. */
  private void measure(
      String target, Function<Workspace, ReplicaSet> start, List<Integer> sizes, Report report) {
    try (Workspace workspace = new Workspace()) {
      // Not in --results, which `bin/bench all` deletes.
      workspace.keepLogsIn(
          Path.of("bench/results/dataset-" + Instant.now().getEpochSecond() + "-" + target));
      try (ReplicaSet servers = start.apply(workspace)) {
        int loaded = 0;
        for (int keys : sizes) {
          Stage stage = new Stage(servers, keys);
          stage.fillFrom(loaded);
          if (loaded == 0) {
            // For Redis too: the disk may still be busy with the deletion of Flotilla's files.
            stage.warmUp(options.warmUp());
          }
          ObjectNode row = report.row().put("target", target).put("keys", keys);
          stage.measure(row);
          System.out.println(row);
          loaded = keys;
        }
      }
      workspace.keepLogsIn(null);
    }
  }

  /** The loads at one size. The errors and events of all of them count, including the loading. */
  private final class Stage {
    private final ReplicaSet servers;
    private final int keys;
    private final Map<String, Long> errors = new TreeMap<>();

    Stage(ReplicaSet servers, int keys) {
      this.servers = servers;
      this.keys = keys;
    }

    /** Writes the keys again after an error, which may have left some out. */
    void fillFrom(int firstKey) {
      if (run(firstKey, KeyLoad::fill).errorCount() > 0) {
        System.out.println("repeating the loading after errors: " + errors);
        run(firstKey, KeyLoad::fill);
      }
      servers.checkKeyCount(keys);
    }

    void warmUp(Duration duration) {
      Duration part = duration.dividedBy(4);
      run(0, load -> load.closedLoop(70, 2, part));
      run(0, load -> load.closedLoop(100, PIPELINE, part));
      run(0, load -> load.closedLoop(0, PIPELINE, part));
      run(0, load -> load.openLoop(part));
    }

    /** The writes come last, because they start snapshots and AOF rewrites. */
    void measure(ObjectNode row) {
      Duration duration = options.measure();
      Rounds rounds = new Rounds();
      run(0, load -> load.openLoop(settleTime()));
      for (int i = 0; i < options.rounds(); i++) {
        LoadStats stats = run(0, load -> load.openLoop(duration));
        rounds.add("open_loop_p99_millis", stats.percentileMillis(99));
        rounds.add("slowest_request_millis", stats.slowestMillis());
      }
      for (int i = 0; i < options.rounds(); i++) {
        LoadStats stats = run(0, load -> load.closedLoop(0, PIPELINE, duration.dividedBy(2)));
        rounds.add("reads_per_second", stats.perSecond());
      }
      for (int i = 0; i < options.rounds(); i++) {
        LoadStats stats = run(0, load -> load.closedLoop(100, PIPELINE, duration));
        rounds.add("writes_per_second", stats.perSecond());
        rounds.add("resident_mib", ProcessStats.residentBytes(servers.leader()) / 1048576.0);
      }
      servers.checkKeyCount(keys);
      rounds.writeTo(row);
      servers.newEvents().forEach(row::put);
      row.put("errors", errors.values().stream().mapToLong(Long::longValue).sum());
      errors.forEach(row.putObject("error_messages")::put);
    }

    private LoadStats run(int firstKey, Function<KeyLoad, LoadStats> load) {
      LoadStats stats = load.apply(new KeyLoad(servers.ports(), firstKey, keys, true));
      stats.errors().forEach((message, count) -> errors.merge(message, count, Long::sum));
      return stats;
    }
  }
}
