package io.flotilla.bench;

import io.flotilla.bench.load.DataSet;
import io.flotilla.bench.load.LatencyLoad;
import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.json.JsonMapper;

/** Measures a real Redis as the replica of a cluster, and as that of a Redis master. */
@Command(
    name = "replica",
    description =
        "Measure the cost, lag, bytes and first synchronization of a Redis replica, and the pause of `flotilla leave`.")
final class ReplicaBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final List<Load> LOADS =
      List.of(new Load(Load.Kind.SET, 50, 1, 100_000), new Load(Load.Kind.SET, 50, 16, 100_000));
  private static final int VALUE_BYTES = 1_000;
  private static final int MEASURED_WRITES = 100;
  private static final int PIPELINE = 1_000;
  private static final Duration PROBE_INTERVAL = Duration.ofMillis(10);
  private static final Duration POLL_INTERVAL = Duration.ofNanos(100_000);

  @Mixin private Options options = new Options();

  @Option(names = "--shards", paramLabel = "N", description = "Default: 1.")
  private int shards = 1;

  @Option(
      names = "--megabytes",
      paramLabel = "N",
      description =
          "Size of the data for the first synchronization. Default: 1000, or 20 with --quick.")
  private int megabytes;

  @Option(
      names = "--rate",
      paramLabel = "N",
      description =
          "Writes per second for the lag, the synchronization and the pause. Default: 5000, or 500 with --quick.")
  private int rate;

  @Override
  public Integer call() throws IOException {
    megabytes = megabytes > 0 ? megabytes : options.quick() ? 20 : 1000;
    rate = rate > 0 ? rate : options.quick() ? 500 : 5000;
    Report report =
        new Report(
            "replica",
            Map.of("shards", "" + shards, "megabytes", "" + megabytes, "rate", "" + rate));
    try (Workspace workspace = new Workspace()) {
      try (RedisTarget alone = RedisTarget.aofAlways(workspace, "redis-alone");
          RedisTarget master = RedisTarget.aofAlways(workspace, "redis")) {
        measureStream(workspace, master, alone, report);
      }
      try (FlotillaTarget alone =
          FlotillaTarget.startPlain(workspace, shards, "alone", Launcher.path())) {
        try (FlotillaTarget master = FlotillaTarget.startPlain(workspace, shards)) {
          measureStream(workspace, atLeader(master), atLeader(alone), report);
        }
        try (RedisTarget replica = RedisTarget.loaded(workspace, "standby")) {
          measureLeaving(alone, replica, workspace.directory("backup"), report);
        }
      }
    }
    report.write(options.results());
    return 0;
  }

  private static Target atLeader(FlotillaTarget cluster) {
    cluster.awaitHealthy();
    return new PlainPort(cluster, "leader", cluster.leaderOf(0));
  }

  /** A master keeps a backlog after its replica has gone, so the baseline is a second one. */
  private void measureStream(Workspace workspace, Target master, Target alone, Report report)
      throws IOException {
    try (RedisTarget replica = RedisTarget.loaded(workspace, master.name() + "-replica")) {
      attach(master, replica);
      measureThroughput(master, replica, alone, report);
      measureLag(master, replica, report);
      measureBytes(master, replica, report);
    }
  }

  private void measureThroughput(Target master, RedisTarget replica, Target alone, Report report) {
    Duration round = options.measureOr(Duration.ofMillis(options.quick() ? 300 : 2000));
    LoadRunner runner = new LoadRunner();
    for (Target each : List.of(master, alone)) {
      runner.warmUp(each, LOADS, options.warmUpOr(Duration.ofSeconds(options.quick() ? 1 : 30)));
    }
    for (Load load : LOADS) {
      List<Double> rates = new ArrayList<>();
      PairedRatios kept = new PairedRatios();
      for (int i = 0; i < options.rounds(); i++) {
        double replicated = runner.measure(master, load, round).perSecond();
        awaitArrival(master, replica);
        rates.add(runner.measure(alone, load, round).perSecond());
        kept.add(replicated, rates.getLast());
      }
      String name = "set_pipeline_" + load.pipeline();
      report.addResult(master.name(), name + "_alone_per_second", Report.median(rates));
      report.addResult(master.name(), name + "_with_replica_ratio", kept.median());
    }
  }

  /** The lag is the time from a write's reply until a GET at the replica returns its value. */
  private void measureLag(Target master, RedisTarget replica, Report report) throws IOException {
    List<Double> millis = new ArrayList<>();
    try (Writes writes = new Writes(master);
        RespSocket writer = new RespSocket(master.port(), TIMEOUT);
        RespSocket reader = new RespSocket(replica.port(), TIMEOUT)) {
      while (millis.size() < (options.quick() ? 100 : 2_000)) {
        millis.add(lagMillis(writer, reader));
        writes.requireRunning();
        Workspace.pause(PROBE_INTERVAL);
      }
    }
    Collections.sort(millis);
    report.addResult(master.name(), "lag_p50_millis", Report.median(millis));
    report.addResult(master.name(), "lag_p99_millis", millis.get(millis.size() * 99 / 100 - 1));
  }

  private static double lagMillis(RespSocket master, RespSocket replica) throws IOException {
    String value = Long.toString(System.nanoTime());
    requireSuccess(master.call("SET", "probe", value));
    long startNanos = System.nanoTime();
    while (!replica.call("GET", "probe").contains(value)) {
      if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
        throw new BenchException("a write has not reached the replica");
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
    return (System.nanoTime() - startNanos) / 1e6;
  }

  private void measureBytes(Target master, RedisTarget replica, Report report) throws IOException {
    int size = options.quick() ? 10_000 : 1_000_000;
    Map<String, IntFunction<String>> writes = new LinkedHashMap<>();
    writes.put("hset", i -> "HSET large:hash field" + i + " value");
    writes.put("lpush", i -> "LPUSH large:list element" + i);
    writes.put("zadd", i -> "ZADD large:zset " + i + " member" + i);
    writes.put("xadd", i -> "XADD large:stream " + (i + 1) + "-0 field value");
    for (IntFunction<String> write : writes.values()) {
      send(master, 0, size, write);
    }
    command(master.port(), "XGROUP", "CREATE", "large:stream", "group", "0");
    send(
        master,
        0,
        1,
        i -> "XREADGROUP GROUP group reader COUNT " + MEASURED_WRITES + " STREAMS large:stream >");
    writes.put("xack", i -> "XACK large:stream group " + (i - size + 1) + "-0");
    for (var write : writes.entrySet()) {
      long before = settledOffset(master, replica);
      long probeBytes = settledOffset(master, replica) - before;
      for (int i = size; i < size + MEASURED_WRITES; i++) {
        send(master, i, i + 1, write.getValue());
      }
      long bytes = settledOffset(master, replica) - before - 2 * probeBytes;
      report.addResult(master.name(), write.getKey() + "_bytes", (double) bytes / MEASURED_WRITES);
    }
  }

  /** The time of `flotilla backup` includes the start of the CLI. */
  private void measureLeaving(
      FlotillaTarget cluster, RedisTarget replica, Path directory, Report report)
      throws IOException {
    Target master = atLeader(cluster);
    String name = FlotillaTarget.name(shards);
    DataSet.fillStrings(master.port(), 0, megabytes * (1_000_000 / VALUE_BYTES), VALUE_BYTES);
    Path file = directory.resolve("dump.rdb");
    try (Writes writes = new Writes(master)) {
      double backup = Stopwatch.seconds(() -> cluster.flotilla("backup", file.toString()));
      report.addResult(name, "backup_megabytes", Files.size(file) / 1e6);
      Files.delete(file);
      double sync = Stopwatch.seconds(() -> attach(master, replica));
      report.addResult(name, "backup_seconds", backup);
      report.addResult(name, "first_sync_seconds", sync);
      report.addResult(name, "first_sync_of_backup_ratio", sync / backup);
      writes.requireRunning();
      long startNanos = System.nanoTime();
      String output =
          cluster.flotilla(
              "leave", "127.0.0.1:" + replica.port(), "--max-pause=1m", "--output=json");
      report.addResult(name, "leave_seconds", (System.nanoTime() - startNanos) / 1e9);
      report.addResult(
          name,
          "leave_pause_millis",
          JsonMapper.shared()
              .readTree(output.substring(output.indexOf("{\n")))
              .required("paused_millis")
              .asDouble());
    }
  }

  private static void attach(Target master, RedisTarget replica) {
    command(replica.port(), "REPLICAOF", "127.0.0.1", "" + master.port());
    Workspace.await(
        "the replica is in sync",
        TIMEOUT,
        () -> command(replica.port(), "INFO", "replication").contains("master_link_status:up"));
  }

  private static void awaitArrival(Target master, RedisTarget replica) {
    try (RespSocket writer = new RespSocket(master.port(), TIMEOUT);
        RespSocket reader = new RespSocket(replica.port(), TIMEOUT)) {
      lagMillis(writer, reader);
    } catch (IOException e) {
      throw new BenchException("a write has not reached the replica", e);
    }
  }

  private static long settledOffset(Target master, RedisTarget replica) {
    if (master instanceof PlainPort port && port.cluster().leaders() > 1) {
      Workspace.pause(Duration.ofSeconds(1)); // The probe can overtake other shards' writes.
    }
    awaitArrival(master, replica);
    return Long.parseLong(
        command(replica.port(), "INFO", "replication")
            .replaceFirst("(?s).*slave_repl_offset:(\\d+).*", "$1"));
  }

  private static void send(Target master, int from, int to, IntFunction<String> command)
      throws IOException {
    try (RespSocket connection = new RespSocket(master.port(), TIMEOUT)) {
      for (int first = from; first < to; first += PIPELINE) {
        int end = Math.min(to, first + PIPELINE);
        for (int i = first; i < end; i++) {
          connection.write(command.apply(i).split(" ", -1));
        }
        connection.flush();
        for (int i = first; i < end; i++) {
          requireSuccess(connection.read());
        }
      }
    }
  }

  private static String command(int port, String... arguments) {
    try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
      return requireSuccess(connection.call(arguments));
    } catch (IOException e) {
      throw new BenchException(arguments[0] + " failed", e);
    }
  }

  private static String requireSuccess(String reply) {
    if (reply.startsWith("-")) {
      throw new BenchException("a command failed: " + reply);
    }
    return reply;
  }

  /** Sends SETs at the chosen rate until it is closed. */
  private final class Writes implements AutoCloseable {
    private final AtomicBoolean stopped = new AtomicBoolean();
    private final CompletableFuture<Void> running;

    Writes(Target master) {
      LatencyLoad.Traffic traffic = new LatencyLoad.Traffic(100, rate, 10);
      running =
          CompletableFuture.runAsync(
              () -> {
                for (long seed = 0; !stopped.get(); seed++) {
                  new LatencyLoad(traffic, false, seed)
                      .run(master.port(), Duration.ofSeconds(2), TIMEOUT);
                }
              },
              Thread.ofPlatform().daemon()::start);
    }

    void requireRunning() {
      if (running.isDone()) {
        running.join();
      }
    }

    @Override
    public void close() {
      stopped.set(true);
      running.join();
    }
  }
}
