package io.flotilla.bench;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Slots that move under load: by {@code flotilla slots move}, beside {@code redis-cli --cluster
 * reshard} on a Redis Cluster.
 */
@Command(
    name = "moves",
    description =
        "1 000 slots, a hot sorted set and 1 GB moving under load, beside redis-cli --cluster reshard.")
final class MovesBenchmark implements Callable<Integer> {
  private static final int SLOTS = 1000;
  private static final int PIPELINE = 500;
  private static final String VALUE = "v".repeat(64);
  private static final Duration PATIENCE = Duration.ofMinutes(20);

  @Mixin private Options options = new Options();

  /** A hash tag for each slot. */
  private final String[] tags = new String[HashSlot.COUNT];

  @Override
  public Integer call() throws IOException {
    for (int tag = 200_000; tag > 0; tag--) {
      tags[HashSlot.of(Ascii.bytes("" + tag))] = "{" + tag + "}";
    }
    Report report = new Report("moves", options.flags());
    try (Workspace workspace = new Workspace()) {
      try (FlotillaTarget ours = FlotillaTarget.start(workspace, 3)) {
        ours.awaitHealthy();
        measure(
            ours,
            shard -> ours.clientPort(ours.leaderOf(shard)),
            (slots, to) -> ours.flotilla("slots", "move", "0-" + (slots - 1), "--to", "" + to),
            report);
      }
      try (RedisTarget theirs = RedisTarget.cluster(workspace)) {
        measure(
            theirs,
            shard -> theirs.port() + shard,
            (slots, to) -> reshard(theirs.port() + 1 - to, theirs.port() + to, slots),
            report);
      }
    }
    report.write(options.results());
    return 0;
  }

  /** It takes the lowest slots of its source. */
  private static void reshard(int from, int to, int slots) {
    Commands.run(
        PATIENCE,
        Path.of("."),
        List.of(
            "redis-cli",
            "--cluster",
            "reshard",
            "127.0.0.1:" + from,
            "--cluster-from",
            id(from),
            "--cluster-to",
            id(to),
            "--cluster-slots",
            "" + slots,
            "--cluster-yes"));
  }

  private static String id(int port) {
    return Commands.run(
            PATIENCE, Path.of("."), List.of("redis-cli", "-p", "" + port, "cluster", "myid"))
        .strip();
  }

  /** The mover takes so many of the lowest slots to shard 0 or 1. */
  private void measure(
      Target target,
      IntUnaryOperator portOfShard,
      BiConsumer<Integer, Integer> mover,
      Report report)
      throws IOException {
    int million = options.quick() ? 10_000 : 1_000_000;
    Supplier<String[]> anywhere =
        () -> new String[] {"SET", tags[below(HashSlot.COUNT)] + below(10), VALUE};
    fill(
        portOfShard.applyAsInt(0),
        million / 10,
        i -> new String[] {"SET", tags[i % SLOTS] + i / SLOTS, VALUE});
    try (FollowingLoad load = new FollowingLoad(target.port(), anywhere)) {
      Workspace.pause(options.warmUpOfRow().multipliedBy(2));
      for (int move = 1; move <= 4; move++) {
        tell(report, target, "small_keys_move_" + move, load, mover, SLOTS, move % 2);
      }
    }
    String hot = tags[0] + "hot";
    fill(
        portOfShard.applyAsInt(0), million, i -> new String[] {"ZADD", hot, "" + i, "member:" + i});
    try (FollowingLoad load =
        new FollowingLoad(
            target.port(), () -> new String[] {"ZINCRBY", hot, "1", "member:" + below(million)})) {
      tell(report, target, "hot_sorted_set_there", load, mover, 1, 1);
      tell(report, target, "hot_sorted_set_back", load, mover, 1, 0);
    }
    String kilobyte = "v".repeat(1000);
    fill(
        portOfShard.applyAsInt(0),
        million,
        i -> new String[] {"SET", tags[i % SLOTS] + "large:" + i, kilobyte});
    try (FollowingLoad load = new FollowingLoad(target.port(), anywhere)) {
      tell(report, target, "gigabyte", load, mover, SLOTS, 1);
    }
  }

  static int below(int bound) {
    return ThreadLocalRandom.current().nextInt(bound);
  }

  private void tell(
      Report report,
      Target target,
      String what,
      FollowingLoad load,
      BiConsumer<Integer, Integer> mover,
      int slots,
      int to) {
    FollowingLoad.Met before = load.during(() -> Workspace.pause(options.measure()), 0, slots);
    FollowingLoad.Met met = load.during(() -> mover.accept(slots, to), 0, slots);
    report.figure(target.name(), what + "_seconds", met.seconds());
    report.figure(target.name(), what + "_per_second_before", before.perSecond());
    report.figure(target.name(), what + "_throughput_ratio", met.perSecond() / before.perSecond());
    report.figure(target.name(), what + "_blocked_p99_millis", met.blockedP99Millis());
    report.figure(target.name(), what + "_asks", (double) met.asks());
    report.figure(target.name(), what + "_errors", (double) met.errors());
  }

  static void fill(int port, int count, IntFunction<String[]> command) throws IOException {
    try (RespConnection connection = new RespConnection(port, PATIENCE)) {
      for (int first = 0; first < count; first += PIPELINE) {
        for (int i = 0; i < PIPELINE; i++) {
          connection.write(command.apply(first + i));
        }
        connection.flush();
        for (int i = 0; i < PIPELINE; i++) {
          String reply = connection.read();
          if (reply.startsWith("-")) {
            throw new BenchException("filling was answered " + reply);
          }
        }
      }
    }
  }
}
