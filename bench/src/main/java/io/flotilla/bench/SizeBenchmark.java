package io.flotilla.bench;

import io.flotilla.bench.SizeOperations.Operation;
import io.flotilla.bench.load.KeyLoad;
import io.flotilla.bench.load.KeyShape;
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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures one shard with millions of small keys, and then Redis with as many copies. */
@Command(
    name = "size",
    description = {
      "Measure errors, pauses, memory, loading and restart with 20 million keys in one shard.",
      "The peer is a Redis master with replicas and AOF always. FLOTILLA_REDIS_SERVER names its"
          + " program. Runs one round, with --seconds 30 and --warm-up 20 by default."
    })
final class SizeBenchmark implements Callable<Integer> {
  private static final int MIN_KEYS = 1000;
  private static final int MAX_WARM_UP_KEYS = 200_000;
  private static final int PIPELINE = 16;
  private static final Pattern USED_MEMORY = Pattern.compile("used_memory:(\\d+)");

  @Mixin private Options options = new Options();

  @Option(
      names = "--keys",
      paramLabel = "N",
      description = "Number of keys. Default: 20000000, or 100000 with --quick.")
  private @Nullable Integer givenKeys;

  @Option(
      names = "--datasets",
      paramLabel = "NAME",
      split = ",",
      description = "Any of ${COMPLETION-CANDIDATES}. Default: all.")
  private @Nullable List<KeyShape> datasets;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      defaultValue = "3",
      description = "Number of nodes, and of Redis servers: 1 or 3. Default: 3.")
  private int nodes;

  @Option(names = "--no-redis", description = "Leave out Redis.")
  private boolean noRedis;

  @Option(names = "--no-flotilla", description = "Leave out Flotilla.")
  private boolean noFlotilla;

  @Option(
      names = "--operations",
      paramLabel = "NAME",
      arity = "0..*",
      split = ",",
      description =
          "Then run these operations under load, or all if none is named:"
              + " ${COMPLETION-CANDIDATES}. restore implies backup and flushall.")
  private @Nullable List<Operation> operations;

  @Option(
      names = "--keep-logs",
      description = "Keep the server and GC logs with the results even if nothing fails.")
  private boolean keepLogs;

  @Override
  public Integer call() {
    checkOptions();
    Set<Operation> selected =
        operations == null ? Set.of() : SizeOperations.select(operations, nodes);
    Report report = new Report("size", flags());
    boolean failed = false;
    for (KeyShape shape : datasets == null ? List.of(KeyShape.values()) : datasets) {
      SizeResults ours = new SizeResults(report::row, "flotilla", shape.toString());
      SizeResults theirs = new SizeResults(report::row, "redis", shape.toString());
      if (!noFlotilla) {
        inWorkspace(ours, workspace -> runFlotilla(workspace, shape, selected, ours));
      }
      if (!noRedis) {
        inWorkspace(theirs, workspace -> runRedis(workspace, shape, theirs));
      }
      System.out.println();
      if (!noFlotilla && !noRedis) {
        Report.print(ours.compareWith(theirs));
      }
      failed |= ours.failed() || theirs.failed();
    }
    report.write(options.results());
    return failed ? 1 : 0;
  }

  private void checkOptions() {
    if (keys() < MIN_KEYS) {
      throw new BenchException("--keys must be at least " + MIN_KEYS + ", not " + keys());
    }
    if (nodes != 1 && nodes != 3) {
      throw new BenchException("--nodes must be 1 or 3, not " + nodes);
    }
    if (noFlotilla && (noRedis || operations != null)) {
      throw new BenchException("--no-flotilla cannot be combined with --no-redis or --operations");
    }
  }

  private Map<String, String> flags() {
    Map<String, String> flags = new LinkedHashMap<>();
    flags.put("keys", Integer.toString(keys()));
    flags.put("nodes", Integer.toString(nodes));
    flags.put("seconds per measurement", Double.toString(duration().toMillis() / 1e3));
    flags.put("seconds of warm-up", Long.toString(warmUp().toSeconds()));
    flags.put("open-loop requests per second", Integer.toString(KeyLoad.OPEN_LOOP_RATE));
    if (!noRedis) {
      flags.put("peer", RedisPrograms.versionLine());
    }
    return flags;
  }

  private void inWorkspace(SizeResults results, Consumer<Workspace> work) {
    String logs = "size-" + Instant.now().getEpochSecond() + "-" + results.name();
    try (Workspace workspace = new Workspace()) {
      workspace.keepLogsIn(options.results().resolve(logs));
      try {
        work.accept(workspace);
      } catch (RuntimeException e) {
        results.fail("run", e);
      }
      if (!keepLogs && !results.needsLogs()) {
        workspace.keepLogsIn(null);
      }
    }
  }

  private void runFlotilla(
      Workspace workspace, KeyShape shape, Set<Operation> selected, SizeResults results) {
    try (FlotillaReplicaSet cluster = new FlotillaReplicaSet(workspace, nodes)) {
      new Phases(cluster, shape, results).run(warmUp());
      Path backup = workspace.directory("backup").resolve("backup.rdb");
      new SizeOperations(cluster, shape, keys(), backup, results).run(selected);
    }
  }

  private void runRedis(Workspace workspace, KeyShape shape, SizeResults results) {
    try (ReplicaSet redis = new RedisReplicaSet(workspace, RedisPrograms.server(), nodes)) {
      new Phases(redis, shape, results).run(Duration.ofMillis(500));
    }
  }

  private int keys() {
    return givenKeys != null ? givenKeys : options.quick() ? 100_000 : 20_000_000;
  }

  private Duration duration() {
    return options.measureOr(Duration.ofSeconds(options.quick() ? 2 : 30));
  }

  private Duration warmUp() {
    return options.warmUpOr(Duration.ofSeconds(options.quick() ? 2 : 20));
  }

  /** The sequence of loads, which is the same for both servers. */
  private final class Phases {
    private final ReplicaSet servers;
    private final KeyShape shape;
    private final SizeResults results;

    Phases(ReplicaSet servers, KeyShape shape, SizeResults results) {
      this.servers = servers;
      this.shape = shape;
      this.results = results;
    }

    void run(Duration warmUp) {
      int first = Math.min(MAX_WARM_UP_KEYS, keys() / 10);
      warm("first keys", first, KeyLoad::fill);
      warm("warm-up", first, load -> load.closedLoop(70, 2, warmUp));
      LoadStats loading = measure("loading", first, KeyLoad::fill);
      servers.checkKeyCount(keys());
      Duration brief = duration().dividedBy(6);
      measure("after loading", 0, load -> load.openLoop(brief));
      LoadStats open = measure("open loop", 0, load -> load.openLoop(duration()));
      LoadStats writes = measure("writes", 0, load -> load.closedLoop(100, PIPELINE, duration()));
      LoadStats reads = measure("reads", 0, load -> load.closedLoop(0, PIPELINE, brief));
      results.summarize("open_loop_p99_millis", open.percentileMillis(99));
      results.summarize("loaded_keys_per_second", loading.perSecond());
      results.summarize("writes_per_second", writes.perSecond());
      results.summarize("reads_per_second", reads.perSecond());
      Matcher used = USED_MEMORY.matcher(servers.call("INFO", "memory"));
      if (used.find()) {
        results.summarize("used_memory_bytes_per_key", Double.parseDouble(used.group(1)) / keys());
      }
      restart();
      results.addSummary();
      servers.checkKeyCount(keys());
    }

    private void restart() {
      double seconds = servers.restartReplica().toMillis() / 1e3;
      Map<String, Double> figures = new LinkedHashMap<>(Map.of("seconds", seconds));
      figures.putAll(servers.newEvents());
      results.add("restart", figures, Map.of());
      results.summarize("restart_seconds", seconds);
    }

    /** Runs a load whose errors count in the summary, but whose pauses do not. */
    private void warm(String phase, int endKey, Function<KeyLoad, LoadStats> load) {
      Map<String, Double> figures =
          report(phase, load.apply(new KeyLoad(servers.ports(), shape, 0, endKey, true)));
      figures.keySet().removeIf(name -> name.endsWith("_millis"));
      results.accumulate(figures);
    }

    private LoadStats measure(String phase, int firstKey, Function<KeyLoad, LoadStats> load) {
      LoadStats stats = load.apply(new KeyLoad(servers.ports(), shape, firstKey, keys(), true));
      results.accumulate(report(phase, stats));
      return stats;
    }

    private Map<String, Double> report(String phase, LoadStats stats) {
      Map<String, Double> figures = SizeResults.figuresOf(stats);
      try {
        figures.putAll(servers.newEvents());
        figures.put("resident_mib", ProcessStats.residentBytes(servers.leader()) / 1048576.0);
      } catch (BenchException e) {
        results.fail(phase, e);
      }
      results.add(phase, figures, stats.errors());
      return figures;
    }
  }
}
