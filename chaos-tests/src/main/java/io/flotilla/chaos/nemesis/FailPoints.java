package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

/**
 * Stops a slot move after one of its steps, then kills or pauses the leader of the source, the
 * destination or the metadata group. Cycles through all 48 cases.
 *
 * <p>An instrumented node waits at the step named in the {@link #ARMED} file in its home directory
 * until that file is deleted, and writes the destination's shard number to {@link #REACHED}.
 */
public final class FailPoints {
  public static final String ARMED = "fail-point";
  public static final String REACHED = "fail-point-reached";

  private static final List<String> STEPS =
      List.of("BEGUN", "OPENED", "COPIED", "FROZEN", "SEALED", "DECIDED", "TOLD_ONE", "TOLD_BOTH");
  private static final List<String> ROLES = List.of("source", "destination", "metadata");
  private static final Duration TIMEOUT = Duration.ofSeconds(15);

  /** Longer than an election plus the next leader's completion of the move. */
  private static final Duration PAUSE_DURATION = Duration.ofSeconds(3);

  private FailPoints() {}

  static Injected inject(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    int caseNumber = context.nextCase();
    String step = STEPS.get(caseNumber % STEPS.size());
    int role = caseNumber % ROLES.size();
    boolean kills = caseNumber / (STEPS.size() * ROLES.size()) % 2 == caseNumber % 2;
    try {
      try {
        int source = awaitReached(cluster, step);
        if (source < 0) {
          return Injected.instant("skipped: no slot move reached " + step);
        }
        int group =
            role == 1
                ? Integer.parseInt(Files.readString(cluster.home(source).resolve(REACHED)))
                : Cluster.METADATA;
        int node = role == 0 ? source : cluster.leaders().getOrDefault(group, source);
        String description =
            "at " + step + " the " + ROLES.get(role) + "'s leader " + Cluster.nameOf(node);
        if (!kills) {
          cluster.pause(node);
          return new Injected(
              description + " is paused", PAUSE_DURATION, () -> cluster.resume(node));
        }
        context.allowExit(node);
        cluster.kill(node);
        return new Injected(
            description + " is killed",
            Duration.ofMillis(random.nextInt(2000)),
            () -> context.start(node));
      } finally {
        for (int node = 0; node < cluster.nodes(); node++) {
          Files.deleteIfExists(cluster.home(node).resolve(ARMED));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the node whose move reached the step, or −1 on timeout. */
  private static int awaitReached(Cluster cluster, String step) throws IOException {
    for (int node = 0; node < cluster.nodes(); node++) {
      Files.deleteIfExists(cluster.home(node).resolve(REACHED));
      Files.writeString(cluster.home(node).resolve(ARMED), step);
    }
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    for (int node = 0; System.nanoTime() < deadline; node = (node + 1) % cluster.nodes()) {
      if (cluster.home(node).resolve(REACHED).toFile().length() > 0) {
        return node;
      }
      LockSupport.parkNanos(Duration.ofMillis(5).toNanos());
    }
    return -1;
  }
}
