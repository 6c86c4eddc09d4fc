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
 * Stops a move of slots behind one of its steps, and there kills or freezes the leader of its
 * source, of its destination or of the metadata group. The 48 cases come in turn.
 *
 * <p>A node of the edition for this waits at the step that the file {@link #ARMED} in its home
 * names, until the file has gone, and tells the destination's number in {@link #REACHED}.
 */
public final class FailPoints {
  public static final String ARMED = "fail-point";
  public static final String REACHED = "fail-point-reached";

  private static final List<String> STEPS =
      List.of("BEGUN", "OPENED", "COPIED", "FROZEN", "SEALED", "DECIDED", "TOLD_ONE", "TOLD_BOTH");
  private static final List<String> PARTS = List.of("source", "destination", "metadata");
  private static final Duration PATIENCE = Duration.ofSeconds(15);

  /** Longer than an election and the end of the move by the next leader. */
  private static final Duration FROZEN = Duration.ofSeconds(3);

  private FailPoints() {}

  static Injected inject(Stage stage, Random random) {
    Cluster cluster = stage.cluster();
    int turn = stage.nextTurn();
    String step = STEPS.get(turn % STEPS.size());
    int part = turn % PARTS.size();
    boolean kills = turn / (STEPS.size() * PARTS.size()) % 2 == turn % 2;
    try {
      try {
        int source = awaitReached(cluster, step);
        if (source < 0) {
          return Injected.atOnce("no move has come to " + step);
        }
        int group =
            part == 1
                ? Integer.parseInt(Files.readString(cluster.home(source).resolve(REACHED)))
                : Cluster.METADATA;
        int node = part == 0 ? source : cluster.leaders().getOrDefault(group, source);
        String what =
            "at " + step + " the " + PARTS.get(part) + "'s leader " + Cluster.nameOf(node);
        if (!kills) {
          cluster.freeze(node);
          return new Injected(what + " is frozen", FROZEN, () -> cluster.thaw(node));
        }
        stage.mayEnd(node);
        cluster.kill(node);
        return new Injected(
            what + " is killed", Duration.ofMillis(random.nextInt(2000)), () -> stage.start(node));
      } finally {
        for (int node = 0; node < cluster.nodes(); node++) {
          Files.deleteIfExists(cluster.home(node).resolve(ARMED));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The node whose move has reached the step; −1 if none has in time. */
  private static int awaitReached(Cluster cluster, String step) throws IOException {
    for (int node = 0; node < cluster.nodes(); node++) {
      Files.deleteIfExists(cluster.home(node).resolve(REACHED));
      Files.writeString(cluster.home(node).resolve(ARMED), step);
    }
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    for (int node = 0; System.nanoTime() < deadline; node = (node + 1) % cluster.nodes()) {
      if (cluster.home(node).resolve(REACHED).toFile().length() > 0) {
        return node;
      }
      LockSupport.parkNanos(Duration.ofMillis(5).toNanos());
    }
    return -1;
  }
}
