package io.flotilla.bench;

import static io.flotilla.bench.Stopwatch.seconds;

import io.flotilla.bench.load.DataSet;
import io.flotilla.bench.server.BenchException;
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
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Times the restore of an RDB file into three shards, and restarts from the log and from snapshots.
 */
@Command(
    name = "restore",
    description =
        "Restore a file of mixed types into three shards, then kill and restart all nodes.")
final class RestoreBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(9);

  @Mixin private Options options = new Options();
  @Mixin private Shrink shrink = new Shrink();

  @Option(
      names = "--file",
      paramLabel = "FILE",
      description = "RDB file to restore. Default: 1 GB of mixed types, saved by redis-server.")
  private @Nullable Path given;

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description =
          "Instead of the restarts, compare `restore` and `restore --from` with this source tree"
              + " or distribution.")
  private @Nullable Path against;

  @Override
  public Integer call() throws IOException {
    if (given != null && !Files.isRegularFile(given)) {
      throw new BenchException("--file: " + given + " is not a file");
    }
    Path otherLauncher = against == null ? null : FlotillaTarget.launcherIn(against);
    Report report = new Report("restore", options.flags());
    try (Workspace workspace = new Workspace()) {
      Path file = given == null ? save(workspace) : given.toAbsolutePath();
      String checkpoint = workspace.directory("restore").resolve("checkpoint").toString();
      double megabytes = Files.size(file) / 1e6;
      report.addResult("file", "megabytes", megabytes);
      if (otherLauncher != null) {
        new RestoreComparison(file, otherLauncher, report).run(workspace);
        report.write(options.results());
        return 0;
      }
      try (FlotillaTarget cluster = FlotillaTarget.start(workspace, 3)) {
        cluster.awaitHealthy();
        List<ProcessHandle> nodes = cluster.processes();
        double cpuBefore = ProcessStats.totalCpuSeconds(nodes);
        double elapsed =
            seconds(() -> cluster.flotilla("restore", file.toString(), "--checkpoint", checkpoint));
        report.addResult(cluster.name(), "restore_seconds", elapsed);
        report.addResult(cluster.name(), "restore_megabytes_per_second", megabytes / elapsed);
        report.addResult(
            cluster.name(), "restore_cpu_seconds", ProcessStats.totalCpuSeconds(nodes) - cpuBefore);
        restart(cluster, "restart", report);
        cluster.awaitHealthy();
        cluster.snapshot();
        restart(cluster, "restart_from_snapshots", report);
      }
    }
    report.write(options.results());
    return 0;
  }

  static void restart(FlotillaTarget cluster, String name, Report report) {
    List<ProcessHandle> nodes = cluster.processes();
    nodes.forEach(ProcessHandle::destroyForcibly);
    Workspace.await(
        "the nodes have exited", TIMEOUT, () -> nodes.stream().noneMatch(ProcessHandle::isAlive));
    report.addResult(cluster.name(), name + "_seconds", seconds(cluster::up));
    report.addResult(
        cluster.name(), name + "_cpu_seconds", ProcessStats.totalCpuSeconds(cluster.processes()));
  }

  private Path save(Workspace workspace) throws IOException {
    try (RedisTarget redis = RedisTarget.loaded(workspace, "source");
        RespSocket connection = new RespSocket(redis.port(), TIMEOUT)) {
      for (DataSet data : DataSet.values()) {
        data.fill(redis.port(), shrink.apply(data.elements(options.quick())));
      }
      String reply = connection.call("SAVE");
      if (!reply.equals("+OK")) {
        throw new BenchException("redis-server could not save the file: " + reply);
      }
    }
    return workspace.directory("source").resolve("dump.rdb");
  }
}
