package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisReplicaSet;
import io.flotilla.bench.server.Workspace;
import io.flotilla.node.training.EverydayMix;
import io.flotilla.node.training.EverydayMix.Row;
import io.flotilla.node.training.RepeatedRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures the {@link EverydayMix} at plain ports, in alternating rounds with Redis. */
@Command(
    name = "everyday",
    description = {
      "Measure sixteen everyday requests at a plain port, versus a Redis master with two replicas and AOF always.",
      "Rounds take 2 s. Each cluster warms up for 120 s on the selected rows. The modes of --local-reads alternate.",
      "Writes are also compared with WAITAOF after each request, which needs Redis 7.2."
    })
final class EverydayBenchmark implements Callable<Integer> {
  private static final EverydayMix MIX = new EverydayMix("", 4);
  private static final List<String> ROLES = List.of("leader", "follower");
  private static final int WARM_UP_PASSES = 3;
  private static final List<String> WAIT = List.of("WAIT", "1", "0");
  private static final List<String> WAITAOF = List.of("WAITAOF", "1", "1", "0");

  @Mixin private Options options = new Options();
  @Mixin private LoadFilter only = new LoadFilter();

  @Option(
      names = "--shards",
      paramLabel = "LIST",
      split = ",",
      description = "Numbers of shards. Default: 1,3.")
  private List<Integer> shardCounts = List.of(1, 3);

  @Option(
      names = "--at",
      paramLabel = "LIST",
      split = ",",
      description = "Roles of the port's node in the first shard. Default: leader,follower.")
  private List<String> roles = ROLES;

  @Option(
      names = "--local-reads",
      paramLabel = "LIST",
      split = ",",
      description = "Values of flotilla-local-reads. Default: off,replicas.")
  private List<String> modes = List.of("off", "replicas");

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description = "Also measure another build, with its default settings.")
  private @Nullable Path other;

  @Override
  public Integer call() {
    List<Row> rows = only.apply(MIX.rows());
    if (!ROLES.containsAll(roles)) {
      throw new BenchException("--at must be leader, follower or both, not " + roles);
    }
    Path launcher = other == null ? null : FlotillaTarget.launcherIn(other);
    Report report = new Report("everyday", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("quick", options.quick());
    report.flag("seconds per measurement", roundTime().toMillis() / 1e3);
    report.flag("seconds of warm-up", warmUpTime().toSeconds());
    try (Workspace workspace = new Workspace();
        RedisReplicaSet redis = new RedisReplicaSet(workspace, RedisPrograms.server(), 3)) {
      int redisPort = redis.ports().getFirst();
      MIX.prepare(redisPort);
      for (int shards : shardCounts) {
        try (FlotillaTarget ours = FlotillaTarget.startPlain(workspace, shards);
            FlotillaTarget theirs =
                launcher == null
                    ? null
                    : FlotillaTarget.startPlain(workspace, shards, "other", launcher)) {
          measure(theirs == null ? List.of(ours) : List.of(ours, theirs), redisPort, rows, report);
        }
      }
    } catch (IOException e) {
      throw new BenchException("the load failed: " + e.getMessage(), e);
    }
    report.printRows(
        "load",
        "target",
        "local_reads",
        "at",
        "per_second",
        "redis_per_second",
        "ratio_to_redis",
        "ratio_to_waitaof",
        "cpu_micros",
        "errors");
    report.write(options.results());
    return 0;
  }

  private Duration roundTime() {
    return options.measureOr(Duration.ofMillis(options.quick() ? 200 : 2000));
  }

  private Duration warmUpTime() {
    return options.warmUpOr(Duration.ofSeconds(options.quick() ? 0 : 120));
  }

  private void measure(List<FlotillaTarget> clusters, int redisPort, List<Row> rows, Report report)
      throws IOException {
    for (FlotillaTarget cluster : clusters) {
      cluster.awaitHealthy();
      MIX.prepare(cluster.plainPort(cluster.leaderOf(0)));
    }
    List<EverydaySeries> all = new ArrayList<>();
    for (FlotillaTarget cluster : clusters) {
      for (String mode : cluster.equals(clusters.getFirst()) ? modes : List.of("off")) {
        roles.forEach(
            role -> all.add(new EverydaySeries(cluster, mode, role, ROLES.indexOf(role))));
      }
    }
    long parts = (long) WARM_UP_PASSES * rows.size() * roles.size();
    for (int pass = 0; pass < WARM_UP_PASSES; pass++) {
      for (Row row : rows) {
        for (EverydaySeries series : all) {
          // Each cluster gets the same time, however many modes it has.
          int sharing = series.isOf(clusters.getFirst()) ? modes.size() : 1;
          series.warmUp(row, warmUpTime().dividedBy(parts * sharing));
        }
      }
    }
    for (Row row : rows) {
      for (EverydaySeries series : all) {
        series.warmUp(row, options.rowWarmUpOr(Duration.ZERO));
      }
      compare(all, row, redisPort);
    }
    all.forEach(series -> series.writeTo(report));
  }

  private void compare(List<EverydaySeries> all, Row row, int redisPort) throws IOException {
    for (int round = 0; round < options.rounds(); round++) {
      double redis = redisRate(row, row.load(), redisPort);
      // PUBLISH is not logged, so WAITAOF would return at once.
      OptionalDouble durable =
          row.isRead() || row.name().equals("PUBLISH")
              ? OptionalDouble.empty()
              : OptionalDouble.of(durableRedisRate(row, redisPort));
      for (EverydaySeries series : round % 2 == 0 ? all : all.reversed()) {
        series.addRound(row, roundTime(), redis, durable);
      }
    }
    all.forEach(series -> series.print(row));
  }

  /**
   * Makes each request wait for the fsyncs of the master and one replica, as a quorum does.
   *
   * <p>A replica acknowledges a write before its fsync, and reports that fsync only when it is next
   * asked, or after a second. A preceding WAIT makes the master ask twice, which is faster unless
   * other clients ask often enough. The higher rate counts.
   */
  private double durableRedisRate(Row row, int port) throws IOException {
    RepeatedRequest load = row.load();
    return Math.max(
        redisRate(row, append(load, WAITAOF), port),
        redisRate(row, append(append(load, WAIT), WAITAOF), port));
  }

  private static RepeatedRequest append(RepeatedRequest load, List<String> command) {
    List<List<String>> commands = new ArrayList<>(load.commands());
    commands.add(command);
    return new RepeatedRequest(load.clients(), load.reconnects(), commands);
  }

  private double redisRate(Row row, RepeatedRequest load, int port) throws IOException {
    RepeatedRequest.Result result = load.run(port, roundTime());
    if (result.errors() > 0) {
      throw new BenchException(row + " failed on Redis: " + result.lastError());
    }
    return result.perSecond();
  }
}
