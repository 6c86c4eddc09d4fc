package io.flotilla.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Both sides of the election time-out: it must not end while a leader is only short of a processor,
 * and must end soon where one is silent. SIGSTOP stands for a machine that is lost without a word:
 * its connections stay open and nothing comes.
 */
@Command(
    name = "elections",
    description =
        "Elections on a machine that is overloaded, and the time until a silent leader is replaced.")
final class ElectionsBenchmark implements Callable<Integer> {
  private static final int SHARDS = 3;
  private static final int SPINNERS_PER_PROCESSOR = 4;
  private static final int SILENCES = 10;
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Report report = new Report("elections", options.flags());
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, SHARDS)) {
      flotilla.awaitHealthy();
      int before = terms(flotilla);
      overload(flotilla);
      report.figure(flotilla.name(), "elections_while_overloaded", terms(flotilla) - before);
      List<Double> gaps = new ArrayList<>();
      for (int i = 0; i < (options.quick() ? 2 : SILENCES); i++) {
        flotilla.awaitHealthy();
        gaps.add(silence(flotilla, i % SHARDS));
      }
      report.figure(flotilla.name(), "silent_leader_median_seconds", Report.median(gaps));
      report.figure(flotilla.name(), "silent_leader_worst_seconds", Collections.max(gaps));
    }
    report.write(options.results());
    return 0;
  }

  private static int terms(FlotillaTarget flotilla) {
    return flotilla.status().getShardsList().stream()
        .mapToInt(shard -> Math.toIntExact(shard.getGroup().getTerm()))
        .sum();
  }

  /** Writes to nodes that still compile, beside threads that want all processors. */
  private void overload(FlotillaTarget flotilla) {
    AtomicBoolean over = new AtomicBoolean();
    for (int i = 0; i < SPINNERS_PER_PROCESSOR * Runtime.getRuntime().availableProcessors(); i++) {
      Thread.ofPlatform()
          .daemon()
          .start(() -> {
            while (!over.get()) {
              Thread.onSpinWait();
            }
          });
    }
    try {
      Load writes = new Load(Load.Kind.SET, 50, 16, 100_000);
      Meter.overAllSlots().warmUp(flotilla, List.of(writes), options.warmUp());
    } finally {
      over.set(true);
    }
  }

  /** Seconds from the leader's stop until another node takes a write to its shard. */
  private static double silence(FlotillaTarget flotilla, int shard) {
    String key = FailoverBenchmark.keyOfSlot(flotilla.slotOf(shard));
    int leader = flotilla.leaderOf(shard);
    ProcessHandle process = flotilla.process(leader);
    long began = System.nanoTime();
    signal(process, "STOP");
    try {
      for (int turn = 0; System.nanoTime() - began < PATIENCE.toNanos(); turn++) {
        int node = turn % flotilla.nodes();
        if (node != leader && takesWrite(flotilla.clientPort(node), key)) {
          return (System.nanoTime() - began) / 1e9;
        }
        Workspace.pause(Duration.ofMillis(5));
      }
      throw new BenchException("shard " + shard + " has no leader after " + PATIENCE);
    } finally {
      signal(process, "CONT");
    }
  }

  private static boolean takesWrite(int port, String key) {
    try (RespConnection connection = new RespConnection(port, PATIENCE)) {
      return connection.call("SET", key, "x").equals("+OK");
    } catch (IOException e) {
      throw new BenchException("a node that runs does not answer: " + e, e);
    }
  }

  private static void signal(ProcessHandle process, String name) {
    Commands.run(
        PATIENCE, Path.of("."), List.of("sh", "-c", "kill -" + name + " " + process.pid()));
  }
}
