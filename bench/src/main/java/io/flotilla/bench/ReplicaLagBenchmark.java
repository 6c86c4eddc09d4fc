package io.flotilla.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * How long after its acknowledgement a replica shows a write, while nothing else is written: then
 * no further entry brings the news. The time includes the GET that finds it.
 */
@Command(
    name = "replica-lag",
    description = "Time until a replica shows a write, beside a replica of redis-server.")
final class ReplicaLagBenchmark implements Callable<Integer> {
  private static final Duration PATIENCE = Duration.ofSeconds(20);
  private static final Duration QUIET = Duration.ofMillis(5);

  @Mixin private Options options = new Options();

  private long written;

  @Override
  public Integer call() throws IOException {
    Report report = new Report("replica-lag", options.flags());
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

  private void measure(Report report, Target target, int replicaPort, int replicas)
      throws IOException {
    int samples = options.quick() ? 100 : 1000;
    try (RespConnection master = new RespConnection(target.port(), PATIENCE);
        RespConnection replica = new RespConnection(replicaPort, PATIENCE)) {
      replica.call("READONLY"); // a Redis that is no cluster refuses it, and needs none
      long warm = System.nanoTime() + options.warmUpOfRow().toNanos();
      while (System.nanoTime() - warm < 0) {
        oldAnswers(replica, write(master));
      }
      List<Double> millis = new ArrayList<>();
      int oldAtFirst = 0;
      for (int i = 0; i < samples; i++) {
        Workspace.pause(QUIET);
        String value = write(master);
        long began = System.nanoTime();
        oldAtFirst += Math.min(1, oldAnswers(replica, value));
        millis.add((System.nanoTime() - began) / 1e6);
      }
      int oldAfterWait = 0;
      for (int i = 0; i < samples; i++) {
        String value = write(master);
        master.call("WAIT", Integer.toString(replicas), "0");
        oldAfterWait += Math.min(1, oldAnswers(replica, value));
      }
      Collections.sort(millis);
      report.figure(target.name(), "shown_after_median_millis", Report.median(millis));
      report.figure(target.name(), "shown_after_p99_millis", millis.get(samples * 99 / 100));
      report.figure(target.name(), "first_read_old_percent", 100.0 * oldAtFirst / samples);
      report.figure(target.name(), "read_after_wait_old_percent", 100.0 * oldAfterWait / samples);
    }
  }

  private String write(RespConnection master) throws IOException {
    String value = Long.toString(++written);
    String answer = master.call("SET", "session", value);
    if (!answer.equals("+OK")) {
      throw new BenchException("SET was answered " + answer);
    }
    return value;
  }

  /** Reads until the value is there; how often it was not. */
  private static int oldAnswers(RespConnection replica, String value) throws IOException {
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    int old = 0;
    while (!replica.call("GET", "session").equals(value)) {
      if (System.nanoTime() - deadline > 0) {
        throw new BenchException("the replica does not show a write");
      }
      old++;
    }
    return old;
  }
}
