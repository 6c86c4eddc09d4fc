package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Measures the time from a write's acknowledgment until it is visible on a replica. There are no
 * other writes, so no later entry carries the commit index. The time includes the GET that sees the
 * write.
 */
@Command(
    name = "replica-lag",
    description = "Compare the time until a write is visible on a replica with redis-server.")
final class ReplicaLagBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final Duration QUIET = Duration.ofMillis(5);

  @Mixin private Options options = new Options();

  private long written;

  @Override
  public Integer call() throws IOException {
    Report report = new Report("replica-lag", options.flags());
    report.flag("samples", samples());
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1);
        RedisTarget redis = RedisTarget.aofAlways(workspace);
        RedisTarget replica = RedisTarget.replicaOf(workspace, "redis-replica", redis)) {
      flotilla.awaitHealthy();
      int follower = (flotilla.leaderOf(0) + 1) % flotilla.nodes();
      measure(report, flotilla, flotilla.clientPort(follower), flotilla.nodes() - 1);
      measure(report, redis, replica.port(), 1);
    }
    report.write(options.results());
    return 0;
  }

  private int samples() {
    return options.quick() ? 100 : 1000;
  }

  private void measure(Report report, Target target, int replicaPort, int replicas)
      throws IOException {
    int samples = samples();
    try (RespSocket master = new RespSocket(target.port(), TIMEOUT);
        RespSocket replica = new RespSocket(replicaPort, TIMEOUT)) {
      replica.call("READONLY"); // standalone Redis rejects this and does not need it
      long warm = System.nanoTime() + options.rowWarmUp().toNanos();
      while (System.nanoTime() - warm < 0) {
        countStaleReads(replica, write(master));
      }
      List<Double> millis = new ArrayList<>();
      int staleFirstReads = 0;
      for (int i = 0; i < samples; i++) {
        Workspace.pause(QUIET);
        String value = write(master);
        long startNanos = System.nanoTime();
        staleFirstReads += Math.min(1, countStaleReads(replica, value));
        millis.add((System.nanoTime() - startNanos) / 1e6);
      }
      int staleAfterWait = 0;
      for (int i = 0; i < samples; i++) {
        String value = write(master);
        master.call("WAIT", Integer.toString(replicas), "0");
        staleAfterWait += Math.min(1, countStaleReads(replica, value));
      }
      Collections.sort(millis);
      report.addResult(target.name(), "shown_after_median_millis", Report.median(millis));
      report.addResult(target.name(), "shown_after_p99_millis", millis.get(samples * 99 / 100));
      report.addResult(target.name(), "first_read_old_percent", 100.0 * staleFirstReads / samples);
      report.addResult(
          target.name(), "read_after_wait_old_percent", 100.0 * staleAfterWait / samples);
    }
  }

  private String write(RespSocket master) throws IOException {
    String value = Long.toString(++written);
    String reply = master.call("SET", "session", value);
    if (!reply.equals("+OK")) {
      throw new BenchException("SET failed: " + reply);
    }
    return value;
  }

  /** Reads until the value is visible and returns the number of stale reads. */
  private static int countStaleReads(RespSocket replica, String value) throws IOException {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    int stale = 0;
    while (!replica.call("GET", "session").equals(value)) {
      if (System.nanoTime() - deadline > 0) {
        throw new BenchException("timed out waiting for a write to appear on the replica");
      }
      stale++;
    }
    return stale;
  }
}
