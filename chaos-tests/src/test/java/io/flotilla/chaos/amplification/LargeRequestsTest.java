package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.testing.TestTimeouts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Requests and replies close to their size limits, at the plain ports of all nodes at once. */
@Tag("cluster")
final class LargeRequestsTest {
  private static final int HEAP_MEBIBYTES = 512;

  /** The limit for this heap is 64 MiB. */
  private static final int REQUEST_MEBIBYTES = 55;

  /** With three shards, each has one of these keys. */
  private static final List<String> KEYS = List.of("a", "b", "c");

  @TempDir private Path directory = Path.of("");

  @Test
  void largePopIsDeliveredAndLargeWritesCrashNoNode() {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES)) {
      PlainPorts ports = cluster.plain(0);
      List<String> push = new ArrayList<>(List.of("RPUSH", "list"));
      push.addAll(nCopies(10_000, "item"));
      ports.load(nCopies(160, push));
      // Garbage can lower the budget for a while, and a rejected pop has no effect.
      Outcome popped =
          await()
              .atMost(TestTimeouts.WAIT)
              .until(
                  () -> ports.sendOnce(List.of(List.of("LPOP", "list", "1600000"))),
                  each -> !String.valueOf(each.error()).startsWith("OOM"));
      assertThat(popped).isEqualTo(new Outcome(null, 4 * 1_600_000));

      writeFromAllNodes(ports, 1, node -> "a");
    }
  }

  @Test
  @Tag("soak")
  void repeatedLargeWritesToOneShardCrashNoNode() {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES)) {
      writeFromAllNodes(cluster.plain(0), 4, node -> "a");
      cluster.assertAgreesAndRestarts();
    }
  }

  @Test
  @Tag("soak")
  void largeWritesToAllShardsCrashNoNode() {
    try (SmallHeapCluster cluster =
        SmallHeapCluster.start(directory, HEAP_MEBIBYTES, KEYS.size())) {
      for (int shift : List.of(0, 1, 2)) {
        writeFromAllNodes(cluster.plain(0), 2, node -> KEYS.get((node + shift) % KEYS.size()));
      }
    }
  }

  private static void writeFromAllNodes(PlainPorts ports, int rounds, IntFunction<String> key) {
    String value = "x".repeat(REQUEST_MEBIBYTES << 20);
    List<Outcome> outcomes = new ArrayList<>();
    ports.load(List.of());
    for (int round = 0; round < rounds; round++) {
      outcomes.addAll(
          ports
              .cluster()
              .step(
                  "large commands",
                  () -> ports.sendAtEach(node -> List.of(List.of("SET", key.apply(node), value)))));
      outcomes.addAll(
          ports
              .cluster()
              .step(
                  "large transactions",
                  () -> ports.sendAtEach(node -> transaction(key.apply(node)))));
    }
    ports.cluster().assertAgrees();
    ports.load(List.of(List.of("SET", key.apply(0), value))); // All reservations have ended.
    assertThat(outcomes)
        .allMatch(each -> each.error() == null || each.error().matches(".*(OOM|TRYAGAIN) .*"));
  }

  /** Values of this size take twice as much heap. */
  private static List<List<String>> transaction(String key) {
    List<List<String>> all = new ArrayList<>(List.of(List.of("MULTI")));
    all.addAll(nCopies(REQUEST_MEBIBYTES, List.of("SET", key, "x".repeat(1 << 20))));
    all.add(List.of("EXEC"));
    return all;
  }
}
