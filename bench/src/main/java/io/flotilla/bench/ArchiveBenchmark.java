package io.flotilla.bench;

import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import io.flotilla.testing.s3.SeaweedProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures what an archive in S3 costs, what it loses, and how long a recovery takes. */
@Command(
    name = "archive",
    description =
        "Measure SET while archiving to SeaweedFS, the writes lost with all nodes, and recovery.")
final class ArchiveBenchmark implements Callable<Integer> {
  /** The default of --upload-every. A shorter round could miss the uploads. */
  private static final Duration UPLOAD_INTERVAL = Duration.ofSeconds(10);

  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final String CLOCK_KEY = "clock";
  private static final String PEER = "redis-server";

  @Mixin private Options options = new Options();

  @Option(
      names = "--megabytes",
      paramLabel = "LIST",
      split = ",",
      description = "The sizes to recover. Default: 100,1000.")
  private List<Integer> megabytes = new ArrayList<>();

  @Override
  public Integer call() throws IOException {
    if (!SeaweedProcess.isInstalled()) {
      throw new BenchException(SeaweedProcess.NOT_INSTALLED + "; conda-forge has it as seaweedfs");
    }
    Report report = new Report("archive", options.flags());
    report.flag("seconds per measurement", round().toSeconds());
    report.flag("seconds of warm-up", warmUp().toSeconds());
    Map<String, String> credentials =
        SeaweedProcess.environment(SeaweedProcess.ACCESS_KEY, SeaweedProcess.SECRET_KEY);
    try (Workspace workspace = new Workspace();
        SeaweedProcess store = new SeaweedProcess(workspace.directory("seaweedfs"));
        FlotillaTarget cluster =
            FlotillaTarget.startWith(workspace, 3, FlotillaTarget.name(3), credentials)) {
      measureThroughput(cluster, store, report);
      measureLoss(cluster, store.url(SeaweedProcess.BUCKET + "/loss"), workspace, report);
    }
    List<Integer> defaults = options.quick() ? List.of(10) : List.of(100, 1000);
    for (int size : megabytes.isEmpty() ? defaults : megabytes) {
      ArchiveRecovery.measure(size, report);
    }
    report.write(options.results());
    return 0;
  }

  private Duration round() {
    return options.measureOr(options.quick() ? Duration.ofSeconds(2) : UPLOAD_INTERVAL);
  }

  private Duration warmUp() {
    return options.warmUpOr(Duration.ofSeconds(options.quick() ? 3 : 40));
  }

  private void measureThroughput(FlotillaTarget cluster, SeaweedProcess store, Report report) {
    String url = store.url(SeaweedProcess.BUCKET + "/throughput");
    cluster.awaitHealthy();
    cluster.flotilla("archive", "start", url);
    double unused = rate(cluster, warmUp());
    List<Double> baselines = new ArrayList<>();
    PairedRatios archiving = new PairedRatios();
    PairedRatios hung = new PairedRatios();
    for (int i = 0; i < options.rounds(); i++) {
      cluster.flotilla("archive", "stop");
      double off = rate(cluster, round());
      baselines.add(off);
      cluster.flotilla("archive", "start", url);
      archiving.add(rate(cluster, round()), off);
      Subprocesses.signal(store.handle(), "STOP");
      hung.add(rate(cluster, round()), off);
      Subprocesses.signal(store.handle(), "CONT");
      cluster.flotilla("archive", "sync");
    }
    report.addResult(cluster.name(), "set_per_second", Report.median(baselines));
    report.addResult(cluster.name(), "set_archiving_of_normal", archiving.median());
    report.addResult(cluster.name(), "set_store_hung_of_normal", hung.median());
    report.flag("ratios while archiving", archiving.all());
    report.flag("ratios with the store hung", hung.all());
  }

  /** Returns the mean rate, because a median would hide the moments of the uploads. */
  private static double rate(FlotillaTarget cluster, Duration duration) {
    return 1
        / BackupBenchmark.writeFor(cluster, duration).stream()
            .mapToDouble(sample -> 1 / sample.perSecond())
            .average()
            .orElseThrow();
  }

  /** The kills are spread over an upload interval, and the last comes just before an upload. */
  private void measureLoss(FlotillaTarget cluster, String url, Workspace workspace, Report report)
      throws IOException {
    cluster.flotilla("archive", "start", url);
    Path file = workspace.directory(PEER).resolve("dump.rdb");
    List<Double> lost = new ArrayList<>();
    int kills = options.quick() ? 1 : 2;
    for (int kill = 1; kill <= kills; kill++) {
      cluster.up();
      cluster.awaitHealthy();
      List<ProcessHandle> nodes = cluster.processes();
      writeClock(cluster, Duration.ZERO);
      cluster.flotilla("archive", "sync");
      Duration phase = UPLOAD_INTERVAL.multipliedBy(kill).dividedBy(kills).minusSeconds(1);
      long acknowledged = writeClock(cluster, UPLOAD_INTERVAL.plus(phase));
      nodes.forEach(ProcessHandle::destroyForcibly);
      cluster.flotilla("archive", "export", url, file.toString());
      lost.add((acknowledged - readClock(workspace)) / 1000.0);
    }
    report.flag("seconds lost in each kill", lost);
    report.addResult(cluster.name(), "worst_loss_seconds", Collections.max(lost));
  }

  /** Keeps writing the time to a key, and returns the last acknowledged value. */
  private static long writeClock(FlotillaTarget cluster, Duration duration) throws IOException {
    long end = System.nanoTime() + duration.toNanos();
    try (RespSocket leader = new RespSocket(portOfClock(cluster), TIMEOUT)) {
      long millis;
      do {
        millis = System.currentTimeMillis();
        String reply = leader.call("SET", CLOCK_KEY, Long.toString(millis));
        if (reply.startsWith("-")) {
          throw new BenchException("SET failed: " + reply);
        }
      } while (System.nanoTime() < end);
      return millis;
    }
  }

  private static int portOfClock(FlotillaTarget cluster) throws IOException {
    try (RespSocket any = new RespSocket(cluster.port(), TIMEOUT)) {
      String reply = any.call("EXISTS", CLOCK_KEY);
      return reply.startsWith("-MOVED")
          ? Integer.parseInt(reply.substring(reply.lastIndexOf(':') + 1).strip())
          : cluster.port();
    }
  }

  private static long readClock(Workspace workspace) throws IOException {
    try (RedisTarget redis = RedisTarget.loaded(workspace, PEER);
        RespSocket client = new RespSocket(redis.port(), TIMEOUT)) {
      return Long.parseLong(client.call("GET", CLOCK_KEY));
    }
  }
}
