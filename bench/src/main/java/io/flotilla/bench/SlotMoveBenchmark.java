package io.flotilla.bench;

import io.flotilla.bench.load.RedirectFollowingLoad;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.testing.redis.RespSocket;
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
 * Compares slot migration under load: {@code flotilla slots move} against {@code redis-cli
 * --cluster reshard} on Redis Cluster.
 */
@Command(
    name = "moves",
    description =
        "Migrate 1,000 slots, a hot sorted set and 1 GB under load. Compares with"
            + " redis-cli --cluster reshard.")
final class SlotMoveBenchmark implements Callable<Integer> {
  private static final int SLOTS = 1000;
  private static final int PIPELINE = 500;
  private static final String VALUE = "v".repeat(64);
  private static final Duration TIMEOUT = Duration.ofMinutes(20);

  @Mixin private Options options = new Options();
  @Mixin private Shrink shrink = new Shrink();

  /** A hash tag for each slot. */
  private final String[] tags = new String[HashSlot.COUNT];

  @Override
  public Integer call() throws IOException {
    for (int tag = 200_000; tag > 0; tag--) {
      tags[HashSlot.of(Ascii.bytes("" + tag))] = "{" + tag + "}";
    }
    Report report = new Report("moves", options.flags());
    report.flag("slots", slots());
    report.flag("small keys", elements() / 10);
    report.flag("members", elements());
    report.flag("large keys", elements());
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

  private int slots() {
    return shrink.apply(SLOTS);
  }

  /** Returns the number of members of the hot sorted set, which is also that of 1 KB values. */
  private int elements() {
    return shrink.apply(options.quick() ? 10_000 : 1_000_000);
  }

  /** redis-cli moves the lowest slots of the source. */
  private static void reshard(int from, int to, int slots) {
    Subprocesses.run(
        TIMEOUT,
        Path.of("."),
        List.of(
            RedisPrograms.tool("redis-cli"),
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
    return Subprocesses.run(
            TIMEOUT,
            Path.of("."),
            List.of(RedisPrograms.tool("redis-cli"), "-p", "" + port, "cluster", "myid"))
        .strip();
  }

  /** {@code mover} moves the given number of lowest slots to shard 0 or 1. */
  private void measure(
      Target target,
      IntUnaryOperator portOfShard,
      BiConsumer<Integer, Integer> mover,
      Report report)
      throws IOException {
    int elements = elements();
    int slots = slots();
    Supplier<String[]> anywhere =
        () -> new String[] {"SET", tags[randomBelow(HashSlot.COUNT)] + randomBelow(10), VALUE};
    fill(
        portOfShard.applyAsInt(0),
        elements / 10,
        i -> new String[] {"SET", tags[i % slots] + i / slots, VALUE});
    try (RedirectFollowingLoad load = new RedirectFollowingLoad(target.port(), anywhere)) {
      Workspace.pause(options.rowWarmUp().multipliedBy(2));
      for (int move = 1; move <= 4; move++) {
        measureMove(report, target, "small_keys_move_" + move, load, mover, slots, move % 2);
      }
    }
    String hot = tags[0] + "hot";
    fill(
        portOfShard.applyAsInt(0),
        elements,
        i -> new String[] {"ZADD", hot, "" + i, "member:" + i});
    try (RedirectFollowingLoad load =
        new RedirectFollowingLoad(
            target.port(),
            () -> new String[] {"ZINCRBY", hot, "1", "member:" + randomBelow(elements)})) {
      measureMove(report, target, "hot_sorted_set_there", load, mover, 1, 1);
      measureMove(report, target, "hot_sorted_set_back", load, mover, 1, 0);
    }
    String kilobyte = "v".repeat(1000);
    fill(
        portOfShard.applyAsInt(0),
        elements,
        i -> new String[] {"SET", tags[i % slots] + "large:" + i, kilobyte});
    try (RedirectFollowingLoad load = new RedirectFollowingLoad(target.port(), anywhere)) {
      measureMove(report, target, "large_keys", load, mover, slots, 1);
    }
  }

  static int randomBelow(int bound) {
    return ThreadLocalRandom.current().nextInt(bound);
  }

  private void measureMove(
      Report report,
      Target target,
      String label,
      RedirectFollowingLoad load,
      BiConsumer<Integer, Integer> mover,
      int slots,
      int to) {
    RedirectFollowingLoad.Stats before =
        load.measureDuring(() -> Workspace.pause(options.measure()), 0, slots);
    RedirectFollowingLoad.Stats stats = load.measureDuring(() -> mover.accept(slots, to), 0, slots);
    report.addResult(target.name(), label + "_seconds", stats.seconds());
    report.addResult(target.name(), label + "_per_second_before", before.perSecond());
    report.addResult(
        target.name(), label + "_throughput_ratio", stats.perSecond() / before.perSecond());
    report.addResult(target.name(), label + "_blocked_p99_millis", stats.blockedP99Millis());
    report.addResult(target.name(), label + "_asks", (double) stats.asks());
    report.addResult(target.name(), label + "_errors", (double) stats.errors());
  }

  static void fill(int port, int count, IntFunction<String[]> command) throws IOException {
    try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
      for (int first = 0; first < count; first += PIPELINE) {
        for (int i = 0; i < PIPELINE; i++) {
          connection.write(command.apply(first + i));
        }
        connection.flush();
        for (int i = 0; i < PIPELINE; i++) {
          String reply = connection.read();
          if (reply.startsWith("-")) {
            throw new BenchException("cannot write the initial keys: " + reply);
          }
        }
      }
    }
  }
}
