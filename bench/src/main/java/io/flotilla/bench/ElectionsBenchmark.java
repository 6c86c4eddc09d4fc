package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Subprocesses;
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
import picocli.CommandLine.Option;

/**
 * Measures both sides of the election timeout trade-off: it must not fire when a leader is merely
 * starved of CPU, and must fire quickly when a leader is unresponsive. SIGSTOP simulates a host
 * that fails silently: its connections stay open but carry no traffic.
 */
@Command(
    name = "elections",
    description =
        "Count elections under CPU overload, and measure the time to replace an"
            + " unresponsive leader.")
final class ElectionsBenchmark implements Callable<Integer> {
  private static final int SHARDS = 3;
  private static final int SPINNERS_PER_CPU = 4;
  private static final int LEADER_FREEZES = 10;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @Mixin private Options options = new Options();

  @Option(
      names = "--freezes",
      paramLabel = "N",
      description = "Number of times that a leader is stopped. Default: 10, or 2 with --quick.")
  private int freezes;

  @Option(
      names = "--no-overload",
      description = "Warm up without busy threads, and count no elections.")
  private boolean noOverload;

  @Override
  public Integer call() {
    Report report = new Report("elections", options.flags());
    int count = freezes > 0 ? freezes : options.quick() ? 2 : LEADER_FREEZES;
    report.flag("freezes", count);
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, SHARDS)) {
      flotilla.awaitHealthy();
      if (noOverload) {
        new Retries(flotilla::awaitHealthy).run(() -> write(flotilla));
      } else {
        int before = terms(flotilla);
        overload(flotilla);
        report.addResult(flotilla.name(), "elections_while_overloaded", terms(flotilla) - before);
      }
      List<Double> gaps = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        flotilla.awaitHealthy();
        gaps.add(freezeLeader(flotilla, i % SHARDS));
        report.addResult(flotilla.name(), "gap_seconds", gaps.getLast());
      }
      report.addResult(flotilla.name(), "silent_leader_median_seconds", Report.median(gaps));
      report.addResult(flotilla.name(), "silent_leader_worst_seconds", Collections.max(gaps));
    }
    report.write(options.results());
    return 0;
  }

  private static int terms(FlotillaTarget flotilla) {
    return flotilla.status().getShardsList().stream()
        .mapToInt(shard -> Math.toIntExact(shard.getGroup().getTerm()))
        .sum();
  }

  /** Writes to nodes that are still JIT-compiling while spinning threads saturate all CPUs. */
  @SuppressWarnings("try") // the threads only need to be running
  private void overload(FlotillaTarget flotilla) {
    int count = SPINNERS_PER_CPU * Runtime.getRuntime().availableProcessors();
    try (BusyThreads threads = new BusyThreads(count)) {
      write(flotilla);
    }
  }

  private void write(FlotillaTarget flotilla) {
    Load writes = new Load(Load.Kind.SET, 50, 16, 100_000);
    LoadRunner.overAllSlots().warmUp(flotilla, List.of(writes), options.warmUp());
  }

  /**
   * Returns the seconds from stopping the leader until another node accepts a write to its shard.
   */
  private static double freezeLeader(FlotillaTarget flotilla, int shard) {
    String key = FailoverBenchmark.keyOfSlot(flotilla.slotOf(shard));
    int leader = flotilla.leaderOf(shard);
    ProcessHandle process = flotilla.process(leader);
    long startNanos = System.nanoTime();
    Subprocesses.signal(process, "STOP");
    try {
      for (int attempt = 0; System.nanoTime() - startNanos < TIMEOUT.toNanos(); attempt++) {
        int node = attempt % flotilla.nodes();
        if (node != leader && acceptsWrite(flotilla.clientPort(node), key)) {
          return (System.nanoTime() - startNanos) / 1e9;
        }
        Workspace.pause(Duration.ofMillis(5));
      }
      throw new BenchException("shard " + shard + " has no leader after " + TIMEOUT);
    } finally {
      Subprocesses.signal(process, "CONT");
    }
  }

  private static boolean acceptsWrite(int port, String key) {
    try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
      return connection.call("SET", key, "x").equals("+OK");
    } catch (IOException e) {
      throw new BenchException("no reply from a running node: " + e, e);
    }
  }
}
