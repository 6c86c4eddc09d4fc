package io.flotilla.bench;

import io.flotilla.bench.load.MixedWrites;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.launch.UpCluster;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.json.JsonMapper;

/**
 * Times a live migration under load and faults. The result is checked independently of the
 * cut-over's own comparison: a second Redis loads Flotilla's backup, and must have the source's
 * DEBUG DIGEST.
 */
@Command(
    name = "follow",
    description =
        "Migrate a redis-server under load, with a killed leader and a cut link, and cut over.")
final class FollowBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(30);
  private static final String REDIS_OPTIONS = "--enable-debug-command yes --repl-backlog-size 64mb";

  @Mixin private Options options = new Options();

  @Option(
      names = "--megabytes",
      paramLabel = "N",
      description = "Size of the data as an RDB file. Default: 1000, or 50 with --quick.")
  private int megabytes;

  @Option(
      names = "--rate",
      paramLabel = "N",
      description = "Writes per second. Default: 10000, or 1000 with --quick.")
  private int rate;

  @Option(
      names = "--hot-percent",
      paramLabel = "N",
      description =
          "Share of the writes that go to 1,000 hot keys; the rest go to any key. Default: 90.")
  private int hotPercent = 90;

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description =
          "Instead of the faults and the cut-over, compare the copy with this source tree or distribution.")
  private @Nullable Path against;

  @Override
  public Integer call() throws IOException, InterruptedException, ExecutionException {
    int size = megabytes > 0 ? megabytes : options.quick() ? 50 : 1000;
    int perSecond = rate > 0 ? rate : options.quick() ? 1000 : 10_000;
    Path otherLauncher = against == null ? null : FlotillaTarget.launcherIn(against);
    Report report =
        new Report(
            "follow",
            Map.of("megabytes", "" + size, "rate", "" + perSecond, "hot percent", "" + hotPercent));
    try (Workspace workspace = new Workspace();
        RedisTarget source = RedisTarget.standalone(workspace, "source", REDIS_OPTIONS)) {
      command(source.port(), "CONFIG", "SET", "save", "");
      MixedWrites writes = new MixedWrites(source.port(), size * 1_000_000L);
      writes.fill();
      FutureTask<Double> load =
          new FutureTask<>(() -> writes.runUntilRefused(perSecond, hotPercent));
      if (otherLauncher != null) {
        command(
            source.port(), "CONFIG", "SET", "repl-diskless-sync-delay", "0"); // 5 s without work

        Thread.ofPlatform().daemon().start(load);
        double otherSeconds = copy(source, "other", otherLauncher, report);
        report.addResult(
            "flotilla",
            "copy_speedup",
            otherSeconds / copy(source, "flotilla", Launcher.path(), report));
        command(source.port(), "CONFIG", "SET", "min-replicas-to-write", "9"); // ends the load
        report.addResult("source", "writes_per_second", load.get());
        report.write(options.results());
        return 0;
      }
      Path backup = workspace.directory("copy").resolve("dump.rdb");
      try (FlotillaTarget cluster = FlotillaTarget.start(workspace, 3)) {
        cluster.awaitHealthy();
        Thread.ofPlatform().daemon().start(load);
        migrate(source, cluster, workspace.directory("follow"), report);
        report.addResult("source", "writes_per_second", load.get());
        cluster.flotilla("backup", backup.toString());
      }
      report.addResult("backup", "megabytes", Files.size(backup) / 1e6);
      try (RedisTarget copy = RedisTarget.standalone(workspace, "copy", REDIS_OPTIONS)) {
        if (!command(copy.port(), "DEBUG", "DIGEST")
            .equals(command(source.port(), "DEBUG", "DIGEST"))) {
          throw new BenchException("Flotilla's backup and the source have different digests");
        }
      }
      report.addResult("backup", "different_keys", 0);
    }
    report.write(options.results());
    return 0;
  }

  private static void migrate(
      RedisTarget source, FlotillaTarget cluster, Path directory, Report report)
      throws IOException {
    List<String> follow = followCommand(Launcher.path(), source, cluster);
    long keys = Long.parseLong(command(source.port(), "DBSIZE").substring(1));
    report.addResult("source", "keys", (double) keys);
    Path log = directory.resolve("follow.log");
    long startNanos = System.nanoTime();
    Process process = start(follow, directory, log);
    try {
      Workspace.await(
          "a quarter is copied",
          TIMEOUT,
          () -> !process.isAlive() || copiedKeys(cluster) > keys / 4);
      ProcessHandle leader = cluster.process(cluster.leaderOf(1));
      leader.destroyForcibly();
      Workspace.awaitExit(leader, TIMEOUT);
      cluster.up();
      command(source.port(), "CLIENT", "KILL", "TYPE", "replica");
      awaitCaughtUp(process, log);
      long caughtUpNanos = System.nanoTime();
      report.addResult(cluster.name(), "catch_up_seconds", (caughtUpNanos - startNanos) / 1e9);
      follow.addAll(List.of("--cut-over", "--accept=no-plain-port", "--output=json"));
      String output = Subprocesses.run(TIMEOUT, directory, follow);
      System.out.println(output);
      report.addResult(
          cluster.name(), "cut_over_seconds", (System.nanoTime() - caughtUpNanos) / 1e9);
      report.addResult(
          cluster.name(),
          "writes_refused_seconds",
          JsonMapper.shared()
                  .readTree(output.substring(output.indexOf("{\n")))
                  .required("refused_millis")
                  .asDouble()
              / 1000);
    } finally {
      process.destroyForcibly();
      System.out.println(read(log));
    }
  }

  /** Returns the seconds from the start of a build's command until a new cluster has caught up. */
  private static double copy(RedisTarget source, String name, Path launcher, Report report)
      throws IOException {
    long keys = Long.parseLong(command(source.port(), "DBSIZE").substring(1));
    try (Workspace workspace = new Workspace();
        FlotillaTarget cluster = FlotillaTarget.start(workspace, 3, name, launcher)) {
      cluster.awaitHealthy();
      Path directory = workspace.directory("follow");
      Path log = directory.resolve("follow.log");
      List<String> follow = followCommand(launcher, source, cluster);
      List<ProcessHandle> nodes = cluster.processes();
      double cpuBefore = ProcessStats.totalCpuSeconds(nodes);
      double sourceCpuBefore = ProcessStats.totalCpuSeconds(source.processes());
      long startNanos = System.nanoTime();
      Process process = start(follow, directory, log);
      try {
        awaitCaughtUp(process, log);
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        report.addResult(name, "copy_seconds", seconds);
        report.addResult(name, "keys_per_second", (double) keys / seconds);
        report.addResult(name, "node_cpu_seconds", ProcessStats.totalCpuSeconds(nodes) - cpuBefore);
        report.addResult(
            name, "command_cpu_seconds", ProcessStats.totalCpuSeconds(List.of(process.toHandle())));
        report.addResult(
            name,
            "source_cpu_seconds",
            ProcessStats.totalCpuSeconds(source.processes()) - sourceCpuBefore);
        Workspace.await(
            name + " has " + keys + " keys",
            Duration.ofMinutes(1),
            () -> copiedKeys(cluster) == keys);
        return seconds;
      } finally {
        process.destroyForcibly();
        System.out.println(read(log));
      }
    }
  }

  private static List<String> followCommand(
      Path launcher, RedisTarget source, FlotillaTarget cluster) {
    List<String> follow =
        new ArrayList<>(
            List.of(launcher.toString(), "follow", "redis://127.0.0.1:" + source.port()));
    cluster
        .status()
        .getNodesList()
        .forEach(node -> follow.add("--endpoint=127.0.0.1:" + node.getAdmin().getPort()));
    return follow;
  }

  private static Process start(List<String> follow, Path directory, Path log) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(follow);
    builder.environment().put("FLOTILLA_TOKEN", UpCluster.TOKEN);
    if (!follow.getFirst().equals(Launcher.path().toString())) {
      builder.environment().remove("FLOTILLA_DIST");
    }
    return builder
        .directory(directory.toFile())
        .redirectErrorStream(true)
        .redirectOutput(log.toFile())
        .start();
  }

  private static void awaitCaughtUp(Process process, Path log) {
    Workspace.await(
        "the copy has caught up",
        TIMEOUT,
        () -> !process.isAlive() || read(log).contains("Caught up"));
    if (!process.isAlive()) {
      throw new BenchException("flotilla follow has exited");
    }
  }

  private static long copiedKeys(FlotillaTarget cluster) {
    Workspace.pause(Duration.ofSeconds(1));
    return cluster.status().getShardsList().stream().mapToLong(shard -> shard.getKeys()).sum();
  }

  private static String read(Path log) {
    try {
      return Files.readString(log);
    } catch (IOException e) {
      throw new BenchException("cannot read " + log, e);
    }
  }

  private static String command(int port, String... arguments) throws IOException {
    try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
      String reply = connection.call(arguments);
      if (reply.startsWith("-")) {
        throw new BenchException(arguments[0] + " failed: " + reply);
      }
      return reply;
    }
  }
}
