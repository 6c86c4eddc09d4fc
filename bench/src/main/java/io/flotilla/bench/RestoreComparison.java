package io.flotilla.bench;

import static io.flotilla.bench.Stopwatch.seconds;

import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/**
 * Compares two builds' restores of one file, and of one archive with the same data. The other build
 * writes the archive, which has a base and no later writes. Every restore gets a new cluster.
 */
final class RestoreComparison {
  private static final int SHARDS = 3;

  private final Path file;
  private final double megabytes;
  private final Path otherLauncher;
  private final Report report;
  private String keys = "";

  RestoreComparison(Path file, Path otherLauncher, Report report) throws IOException {
    this.file = file;
    this.megabytes = Files.size(file) / 1e6;
    this.otherLauncher = otherLauncher;
    this.report = report;
  }

  void run(Workspace workspace) throws IOException {
    Files.createSymbolicLink(workspace.directory("peer").resolve("dump.rdb"), file);
    long startNanos = System.nanoTime();
    try (RedisTarget redis = RedisTarget.loaded(workspace, "peer");
        RespSocket connection = new RespSocket(redis.port(), Duration.ofMinutes(1))) {
      report.addResult("redis-server", "load_seconds", (System.nanoTime() - startNanos) / 1e9);
      keys = connection.call("DBSIZE").substring(1);
    }
    String archive = workspace.directory("archive").toString();
    String checkpoint = workspace.directory("restore").resolve("checkpoint").toString();
    compare(
        "restore",
        other -> {
          other.flotilla("archive", "start", archive);
          other.flotilla("archive", "sync");
        },
        this::measureParts,
        "restore",
        file.toString(),
        "--checkpoint",
        checkpoint);
    compare("restore_from", other -> {}, own -> {}, "restore", "--from", archive);
  }

  /** Times what even a load that bypassed the log would do: read the file, and load snapshots. */
  private void measureParts(FlotillaTarget cluster) {
    report.addResult(
        cluster.name(),
        "check_seconds",
        seconds(() -> cluster.flotilla("restore", file.toString(), "--check")));
    RestoreBenchmark.restart(cluster, "restart_from_snapshots", report);
  }

  private void compare(
      String name,
      Consumer<FlotillaTarget> afterOther,
      Consumer<FlotillaTarget> afterOwn,
      String... command) {
    double otherSeconds;
    try (Workspace workspace = new Workspace();
        FlotillaTarget other = FlotillaTarget.start(workspace, SHARDS, "other", otherLauncher)) {
      otherSeconds = measure(other, name, command);
      afterOther.accept(other);
    }
    try (Workspace workspace = new Workspace();
        FlotillaTarget own = FlotillaTarget.start(workspace, SHARDS)) {
      report.addResult(own.name(), name + "_speedup", otherSeconds / measure(own, name, command));
      afterOwn.accept(own);
    }
  }

  private double measure(FlotillaTarget cluster, String name, String... command) {
    cluster.awaitHealthy();
    List<ProcessHandle> nodes = cluster.processes();
    double cpuBefore = ProcessStats.totalCpuSeconds(nodes);
    double elapsed = seconds(() -> cluster.flotilla(command));
    report.addResult(cluster.name(), name + "_seconds", elapsed);
    report.addResult(cluster.name(), name + "_megabytes_per_second", megabytes / elapsed);
    report.addResult(
        cluster.name(),
        name + "_node_cpu_seconds",
        ProcessStats.totalCpuSeconds(nodes) - cpuBefore);
    report.addResult(cluster.name(), name + "_final_snapshot_seconds", seconds(cluster::snapshot));
    Workspace.await(
        cluster.name() + " has the " + keys + " keys of redis-server's database 0",
        Duration.ofMinutes(1),
        () ->
            cluster.status().getShardsList().stream().mapToLong(shard -> shard.getKeys()).sum()
                == Long.parseLong(keys));
    return elapsed;
  }
}
