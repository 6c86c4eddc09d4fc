package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.FaultyDisk;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.cluster.Terms;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/** Disks whose fsyncs hang, are slow or fail while their nodes keep running. */
final class DiskFaults {
  /** Maximum wait for an fsync of the chosen kind of file. */
  private static final Duration FSYNC_TIMEOUT = Duration.ofSeconds(10);

  /** The time over which nodes compare their fsync latencies before one counts as slow. */
  private static final Duration LATENCY_WINDOW = Duration.ofSeconds(10);

  private static final Duration HALT_TIMEOUT = Duration.ofSeconds(30);

  /** Allows for a leader that yields before it learns that the stall is shared, and its return. */
  private static final int MAX_TERMS_PER_SHARED_STALL = 3;

  private DiskFaults() {}

  /** One time in three, the node is killed before its disk recovers. */
  static Injected hang(NemesisContext context, Random random) {
    Victim victim = new Victim(context, random);
    FaultyDisk disk = context.processes().faultyDisk(victim.node());
    boolean killed = random.nextInt(3) == 0;
    String failure = "has a hung disk";
    disk.hang();
    victim.checkLiveness(failure);
    return new Injected(
        victim.describe(failure) + (killed ? " and is killed" : ""),
        Faults.seconds(random, 2, 8),
        () -> {
          victim.checkLiveness("still " + failure);
          if (killed) {
            context.allowExit(victim.node());
            context.cluster().kill(victim.node());
          }
          disk.heal();
          if (killed) {
            context.start(victim.node());
          }
        });
  }

  /** Writes must become faster than one fsync of the slow disk. */
  static Injected slowDown(NemesisContext context, Random random) {
    Victim victim = new Victim(context, random);
    FaultyDisk disk = context.processes().faultyDisk(victim.node());
    Duration delay = Duration.ofMillis(400 + random.nextInt(800));
    String failure = "needs " + delay.toMillis() + " ms per fsync";
    disk.slowDown(delay);
    LockSupport.parkNanos(LATENCY_WINDOW.toNanos());
    victim.checkLiveness(failure, delay);
    return new Injected(
        victim.describe(failure),
        Faults.seconds(random, 2, 8),
        () -> {
          victim.checkLiveness("still " + failure, delay);
          disk.heal();
        });
  }

  /** All disks hang at once. No node may exit, and no group may hold repeated elections. */
  static Injected hangAll(NemesisContext context, Random random) {
    NodeProcesses cluster = context.processes();
    Terms before = Terms.of(cluster.awaitHealthy());
    List<Integer> all = IntStream.range(0, cluster.nodes()).boxed().toList();
    all.forEach(node -> cluster.faultyDisk(node).hang());
    return new Injected(
        Target.ALL.describe(all),
        Faults.seconds(random, 4, 12),
        () -> {
          all.forEach(node -> cluster.faultyDisk(node).heal());
          if (context.liveness().passes(all, "after all disks hung")) {
            long terms = Terms.of(cluster.awaitHealthy()).electionsSince(before).getMax();
            if (terms > MAX_TERMS_PER_SHARED_STALL) {
              context.violation("a group held " + terms + " elections because all disks hung");
            }
          }
        });
  }

  /** One fsync fails. The node must halt, unless the file is a snapshot, which it may discard. */
  static Injected failFsync(NemesisContext context, Random random) {
    Victim victim = new Victim(context, random);
    int node = victim.node();
    NodeProcesses cluster = context.processes();
    FaultyDisk disk = cluster.faultyDisk(node);
    List<StoredFile> kinds =
        List.of(StoredFile.JOURNAL, StoredFile.SEGMENT, StoredFile.VOTE, StoredFile.SNAPSHOT);
    StoredFile kind = kinds.get(random.nextInt(kinds.size()));
    // The number of transfers varies from run to run, and must not shift the schedule of faults.
    Random transfers = new Random(random.nextLong());
    context.allowHalt(node);
    disk.failOnce(kind.paths());
    boolean unused =
        MembershipFaults.pollUntil(
            FSYNC_TIMEOUT,
            () -> {
              if (kind == StoredFile.VOTE && disk.isFaulty()) {
                Faults.transfer(context, transfers);
              }
              return !disk.isFaulty();
            });
    if (disk.heal()) {
      context.start(node);
      return Injected.instant("skipped: " + victim.describe("did not fsync a " + kind));
    }
    String failure = "has failed to fsync a " + kind;
    victim.checkLiveness(failure);
    return new Injected(
        victim.describe(failure),
        Faults.seconds(random, 1, 3),
        () -> {
          if (kind != StoredFile.SNAPSHOT
              && !MembershipFaults.pollUntil(HALT_TIMEOUT, () -> !cluster.isRunning(node))) {
            context.violation(victim.describe(failure) + ", but did not halt");
          }
          cluster
              .exitCode(node)
              .filter(code -> code != NemesisContext.HALTED)
              .ifPresent(code ->
                  context.violation(victim.describe(failure) + " and exited with code " + code));
          cluster.kill(node);
          context.start(node);
        });
  }
}
