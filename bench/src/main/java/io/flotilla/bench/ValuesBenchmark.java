package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.PipelineLoad;
import io.flotilla.bench.load.RedisBenchmark;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Measures SET with realistic value sizes, and with small values in a cluster's first seconds. */
@Command(
    name = "values",
    description =
        "Compare SET of 64 bytes to 1 MB with redis-server: throughput, bytes written,"
            + " and the first seconds after startup and failover.")
final class ValuesBenchmark implements Callable<Integer> {
  private static final List<Integer> SIZES =
      List.of(Load.VALUE_BYTES, 1_000, 4_000, 10_000, 30_000, 100_000, 1_000_000);

  /** Total size of all values. Small, so that snapshots and AOF rewrites have little effect. */
  private static final int DATA_BYTES = 2_000_000;

  /** Bytes per redis-benchmark run, enough for about a second. */
  private static final int RUN_BYTES = 100_000_000;

  private static final int RUN_REQUESTS = 20_000;

  /** Above this value size the disk is the bottleneck, whichever server replicates. */
  private static final int MAX_REPLICATED_VALUE_BYTES = 10_000;

  /** Requests per second of {@code --seconds} in the comparison with replicated Redis. */
  private static final int REPLICATED_REQUESTS_PER_SECOND = 8_000;

  private static final double NEARLY_WARM = 0.8;

  private static final int SECTOR_BYTES = 512;
  private static final int SECTORS_WRITTEN = 6;

  @Mixin private Options options = new Options();

  private record Measured(double perSecond, double writtenPerByte) {}

  @Override
  public Integer call() throws IOException {
    Report report = new Report("values", options.flags());
    try (Workspace workspace = new Workspace();
        RedisTarget theirs = RedisTarget.aofAlways(workspace);
        FlotillaTarget ours = FlotillaTarget.start(workspace, 1)) {
      afterStart(ours, report);
      for (int size : SIZES) {
        List<Measured> rounds = new ArrayList<>();
        List<Double> ratios = new ArrayList<>();
        for (int round = 0; round < options.rounds(); round++) {
          rounds.add(measure(ours, size, options.measure()));
          ratios.add(
              rounds.getLast().perSecond() / measure(theirs, size, options.measure()).perSecond());
        }
        report.addResult(
            ours.name(),
            size + "_bytes_per_second",
            Report.median(rounds.stream().map(Measured::perSecond).toList()));
        report.addResult(ours.name(), size + "_bytes_of_redis", Report.median(ratios));
        report.addResult(
            ours.name(),
            size + "_bytes_written_per_byte",
            Report.median(rounds.stream().map(Measured::writtenPerByte).toList()));
      }
      compareWithReplicatedRedis(workspace, ours, report);
      afterFailover(ours, report);
    }
    report.write(options.results());
    return 0;
  }

  private void afterStart(Target ours, Report report) throws IOException {
    List<Double> rates = smallValues(ours, options.warmUp());
    double warm = Report.median(smallValues(ours, options.rowWarmUp()));
    report.addResult(ours.name(), "first_seconds_of_warm", rates.getFirst() / warm);
    long slow = rates.stream().takeWhile(rate -> rate < NEARLY_WARM * warm).count();
    report.addResult(
        ours.name(), "until_nearly_warm_seconds", slow * options.measure().toMillis() / 1e3);
  }

  /** The new leader has applied every entry but has served almost no clients. */
  private void afterFailover(FlotillaTarget ours, Report report) throws IOException {
    double warm = Report.median(smallValues(ours, options.rowWarmUp()));
    int lost = ours.leaderOf(0);
    ours.process(lost).destroyForcibly();
    Workspace.await(
        "another node is the leader", Duration.ofMinutes(1), () -> ours.leaderOf(0) != lost);
    report.addResult(
        ours.name(),
        "first_seconds_after_failover_of_warm",
        smallValues(ours, options.measure()).getFirst() / warm);
  }

  /** Returns the rates of consecutive measurements over the given time. */
  private List<Double> smallValues(Target target, Duration time) throws IOException {
    List<Double> rates = new ArrayList<>();
    for (long i = 0; i < Math.max(1, time.dividedBy(options.measure())); i++) {
      rates.add(measure(target, Load.VALUE_BYTES, options.measure()).perSecond());
    }
    return rates;
  }

  /**
   * Compares with Redis's closest equivalent to a quorum write: two replicas, and WAIT 1 after each
   * SET.
   */
  @SuppressWarnings("try") // the replicas only need to be running
  private void compareWithReplicatedRedis(Workspace workspace, Target ours, Report report) {
    try (RedisTarget master = RedisTarget.aofAlways(workspace, "redis-master");
        RedisTarget first = RedisTarget.replicaOf(workspace, "redis-replica-1", master);
        RedisTarget second = RedisTarget.replicaOf(workspace, "redis-replica-2", master)) {
      for (int size : SIZES.stream().filter(each -> each <= MAX_REPLICATED_VALUE_BYTES).toList()) {
        List<Double> ratios = new ArrayList<>();
        for (int round = 0; round < options.rounds(); round++) {
          ratios.add(
              perSecond(ours, Load.Kind.SET, size)
                  / perSecond(master, Load.Kind.SET_AND_WAIT, size));
        }
        report.addResult(ours.name(), size + "_bytes_of_redis_with_wait", Report.median(ratios));
      }
    }
  }

  /**
   * Uses the built-in load generator for both servers, because redis-benchmark cannot send WAIT.
   */
  private double perSecond(Target target, Load.Kind kind, int size) {
    long requests = REPLICATED_REQUESTS_PER_SECOND * options.measure().toMillis() / 1000;
    return PipelineLoad.run(target, load(kind, size), requests).perSecond();
  }

  private static Load load(Load.Kind kind, int size) {
    return new Load(kind, 50, 1, DATA_BYTES / size, size);
  }

  private static Measured measure(Target target, int size, Duration time) throws IOException {
    Load load = load(Load.Kind.SET, size);
    int each = Math.min(RUN_REQUESTS, RUN_BYTES / size);
    long writtenBefore = written();
    double requests = 0;
    double seconds = 0;
    while (seconds < time.toMillis() / 1e3) {
      requests += each;
      seconds += each / RedisBenchmark.run(target, load, each).perSecond();
    }
    return new Measured(requests / seconds, (written() - writtenBefore) / (requests * size));
  }

  /**
   * Uses the block device's counter, because Linux charges a process for a whole large page each
   * time it dirties one byte.
   */
  private static long written() throws IOException {
    Path device =
        Path.of(Files.getFileStore(Path.of(System.getProperty("java.io.tmpdir"))).name())
            .toRealPath();
    String counts =
        Files.readString(Path.of("/sys/class/block", String.valueOf(device.getFileName()), "stat"));
    return SECTOR_BYTES * Long.parseLong(counts.strip().split(" +", -1)[SECTORS_WRITTEN]);
  }
}
