package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.chaos.nemesis.UnsyncedTail.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * All nodes lose power at once: each is killed, and blocks of its logs that were not fsynced are
 * lost in any order. The write in progress is torn, either in a log or in the journal. All nodes
 * must then start and serve.
 */
final class PowerLoss {
  private static final int SECTOR_BYTES = 512;
  private static final int PAGE_BYTES = 4096;

  /** How long the fault waits for writes that span two blocks. */
  private static final Duration STALL = Duration.ofSeconds(3);

  /** All JVMs start and replay their logs at once, which the liveness check must not count. */
  private static final Duration COLD_START = Duration.ofSeconds(60);

  private PowerLoss() {}

  static Injected inject(NemesisContext context, Random random) {
    NodeProcesses cluster = context.processes();
    cluster.awaitHealthy();
    List<Integer> all = IntStream.range(0, cluster.nodes()).boxed().toList();
    int blockBytes = random.nextBoolean() ? SECTOR_BYTES : PAGE_BYTES;
    // The number of blocks varies from run to run, and must not shift the schedule of faults.
    Random losses = new Random(random.nextLong());
    IntPredicate isLost =
        random.nextBoolean() ? block -> block == 0 : block -> losses.nextBoolean();
    String torn = losses.nextBoolean() ? "segments" : "journal";
    List<Outcome> outcomes = new ArrayList<>();
    try {
      Path fresh = cluster.powerSwitch().resolveSibling("power-loss.new");
      Files.writeString(fresh, blockBytes + " " + torn);
      Files.move(fresh, cluster.powerSwitch(), StandardCopyOption.ATOMIC_MOVE);
      boolean unused =
          MembershipFaults.pollUntil(
              STALL,
              () ->
                  all.stream()
                      .allMatch(n -> tails(cluster, n).stream().anyMatch(UnsyncedTail::isStalled)));
      all.forEach(context::allowExit);
      cluster.killAll();
      Files.delete(cluster.powerSwitch());
      for (int node : all) {
        for (UnsyncedTail tail : tails(cluster, node)) {
          outcomes.add(tail.lose(blockBytes, isLost));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot simulate the power loss", e);
    }
    return new Injected(
        "while writing the %s, blocks of %d bytes were reordered in %d logs and dropped in %d"
            .formatted(
                torn,
                blockBytes,
                Collections.frequency(outcomes, Outcome.REORDERED),
                Collections.frequency(outcomes, Outcome.DROPPED)),
        Duration.ZERO,
        () -> {
          all.forEach(context::start);
          boolean unusedHealthy =
              MembershipFaults.pollUntil(
                  COLD_START, () -> cluster.tryStatus().filter(cluster::isHealthy).isPresent());
          boolean unused = context.liveness().passes(all, "after a power loss");
        });
  }

  private static List<UnsyncedTail> tails(NodeProcesses cluster, int node) {
    try (Stream<Path> records = Files.list(cluster.syncRecords(node))) {
      List<UnsyncedTail> tails = new ArrayList<>();
      for (Path record : records.sorted().toList()) {
        tails.add(UnsyncedTail.read(record));
      }
      return tails;
    } catch (IOException e) {
      throw new UncheckedIOException("the node has not recorded its fsyncs", e);
    }
  }
}
