package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.PairedRatios;
import io.flotilla.bench.load.RedirectFollowingLoad;
import io.flotilla.bench.load.RedirectFollowingLoad.Stats;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Workspace;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Measures what a fault in shard 0 costs the other shards: their elections, and their write rate
 * relative to the seconds before. The other nodes are drained, so n3 leads all three shards, which
 * therefore share its event loops, write gate and journal.
 *
 * <pre>
 *             n1   n2   n3   n4   n5
 *   shard 0   F    F    L
 *   shard 1        F    L    F
 *   shard 2             L    F    F
 * </pre>
 *
 * <p>Pausing n1 and n2 takes the quorum from shard 0 only. A script keeps a CPU busy on each of its
 * three replicas, which slows the other shards on a small host however well they are isolated. A
 * control measurement shows that share, with three busy threads outside the nodes.
 */
@Command(
    name = "isolation",
    description =
        "Measure the elections and the write rate of other shards while one shard runs long scripts"
            + " or has no quorum.")
final class IsolationBenchmark implements Callable<Integer> {
  private static final int NODES = 5;
  private static final int SHARDS = 3;
  private static final int REPLICAS = 3;

  /** Node indexes, from zero. */
  private static final int LEADER = 2;

  private static final List<Integer> FOLLOWERS_OF_SHARD_0 = List.of(0, 1);

  private static final int KEYS = 100_000;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** The pause between commands to shard 0, which keeps their own cost small. */
  private static final Duration PAUSE = Duration.ofMillis(10);

  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Report report = new Report("isolation", options.flags());
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, NODES, SHARDS)) {
      IntStream.range(0, NODES)
          .filter(node -> node != LEADER)
          .forEach(node -> flotilla.flotilla("node", "drain", "n" + (node + 1)));
      awaitSettled(flotilla);
      FaultyShard shard = new FaultyShard(flotilla, options.measure());
      List<Scenario> scenarios =
          List.of(
              new Scenario("long scripts", shard::runScripts),
              new Scenario("busy host", shard::writeOnBusyHost),
              new Scenario("lost quorum", shard::writeWithoutQuorum));
      int firstSlot = flotilla.slotOf(1);
      try (RedirectFollowingLoad load = writesFrom(firstSlot, flotilla.clientPort(LEADER))) {
        Workspace.pause(options.warmUp());
        for (int round = 0; round < options.rounds(); round++) {
          for (Scenario scenario : scenarios) {
            long terms = termsOfOtherShards(flotilla);
            int slots = HashSlot.COUNT - firstSlot;
            scenario.before.add(load.measureDuring(shard::write, firstSlot, slots));
            scenario.during.add(load.measureDuring(scenario.fault, firstSlot, slots));
            awaitSettled(flotilla);
            scenario.elections += termsOfOtherShards(flotilla) - terms;
          }
        }
      }
      scenarios.forEach(scenario -> scenario.addTo(report));
    }
    report.write(options.results());
    return 0;
  }

  /** Starts clients that write to this slot and all higher ones. */
  private static RedirectFollowingLoad writesFrom(int firstSlot, int port) {
    String value = "x".repeat(Load.VALUE_BYTES);
    List<String> keys =
        IntStream.range(0, KEYS)
            .mapToObj(Load::key)
            .filter(key -> HashSlot.of(Ascii.bytes(key)) >= firstSlot)
            .toList();
    return new RedirectFollowingLoad(
        port,
        () ->
            new String[] {
              "SET", keys.get(ThreadLocalRandom.current().nextInt(keys.size())), value
            });
  }

  private static long termsOfOtherShards(FlotillaTarget flotilla) {
    return flotilla.status().getShardsList().stream()
        .filter(shard -> shard.getNumber() != 0)
        .mapToLong(shard -> shard.getGroup().getTerm())
        .sum();
  }

  /** Waits until n3 leads every shard and each replica has applied what is committed now. */
  private static void awaitSettled(FlotillaTarget flotilla) {
    for (ShardStatus earlier : flotilla.status().getShardsList()) {
      long committed =
          earlier.getGroup().getReplicasList().stream()
              .mapToLong(ReplicaStatus::getCommittedIndex)
              .max()
              .orElseThrow();
      Workspace.await(
          "shard " + earlier.getNumber() + " has recovered",
          TIMEOUT,
          () ->
              flotilla.status().getShardsList().stream()
                  .filter(shard -> shard.getNumber() == earlier.getNumber())
                  .allMatch(shard -> isSettled(shard.getGroup(), committed)));
    }
  }

  private static boolean isSettled(GroupStatus group, long committed) {
    return group.getLeaderName().equals("n" + (LEADER + 1))
        && group.getReplicasList().stream()
            .allMatch(replica ->
                replica.getReachable()
                    && replica.getProblem().isEmpty()
                    && replica.getAppliedIndex() >= committed);
  }

  /** A fault, and what the other shards' clients saw before and during it in each round. */
  private static final class Scenario {
    private final String name;
    private final Runnable fault;
    private final List<Stats> before = new ArrayList<>();
    private final List<Stats> during = new ArrayList<>();
    private long elections;

    Scenario(String name, Runnable fault) {
      this.name = name;
      this.fault = fault;
    }

    void addTo(Report report) {
      PairedRatios ratios = new PairedRatios();
      for (int round = 0; round < before.size(); round++) {
        ratios.add(during.get(round).perSecond(), before.get(round).perSecond());
      }
      report.addResult(name, "other_shards_elections", (double) elections);
      report.addResult(
          name, "other_shards_errors", (double) during.stream().mapToLong(Stats::errors).sum());
      report.addResult(
          name,
          "other_shards_before_per_second",
          Report.median(before.stream().map(Stats::perSecond).toList()));
      report.addResult(name, "other_shards_rate_of_before", ratios.median());
    }
  }

  /**
   * The client of shard 0. Each action lasts for one measurement, and checks the replies so that a
   * fault without effect cannot pass as isolation.
   */
  private static final class FaultyShard {
    private final int port;
    private final String key;
    private final List<ProcessHandle> followers;
    private final Duration duration;

    FaultyShard(FlotillaTarget flotilla, Duration duration) {
      this.port = flotilla.clientPort(LEADER);
      this.key = FailoverBenchmark.keyOfSlot(flotilla.slotOf(0));
      this.followers = FOLLOWERS_OF_SHARD_0.stream().map(flotilla::process).toList();
      this.duration = duration;
    }

    void write() {
      repeat(reply -> true, "SET", key, "x");
    }

    void runScripts() {
      repeat(
          reply -> reply.contains(" steps") || reply.startsWith("-TIMEOUT"),
          "EVAL",
          "redis.call('SET', KEYS[1], 'x') while true do end",
          "1",
          key);
    }

    @SuppressWarnings("try") // the threads only need to be running
    void writeOnBusyHost() {
      try (BusyThreads threads = new BusyThreads(REPLICAS)) {
        write();
      }
    }

    void writeWithoutQuorum() {
      try {
        followers.forEach(process -> Subprocesses.signal(process, "STOP"));
        repeat(reply -> reply.startsWith("-"), "SET", key, "x");
      } finally {
        followers.forEach(process -> Subprocesses.signal(process, "CONT"));
      }
    }

    private void repeat(Predicate<String> expected, String... command) {
      long deadline = System.nanoTime() + duration.toNanos();
      try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
        while (System.nanoTime() - deadline < 0) {
          String reply = connection.call(command);
          if (!expected.test(reply)) {
            throw new BenchException(
                "unexpected reply to " + command[0] + " from the faulty shard: " + reply);
          }
          Workspace.pause(PAUSE);
        }
      } catch (IOException e) {
        throw new BenchException("no reply from the faulty shard's node: " + e, e);
      }
    }
  }
}
