package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Nodes with nearly full heaps run transactions across shards through a leader's death and {@code
 * shard add}, and are then all killed. Clients read throughout: they may get errors while the nodes
 * catch up, but never a wrong value. {@code -Drestart.runs} repeats the scenario.
 */
@Tag("soak")
final class FullRestartTest {
  private static final List<Integer> NODES = List.of(0, 1, 2);
  private static final int HEAP_MEBIBYTES = 512;
  private static final int VALUE_BYTES = 50_000;
  private static final int BATCH_KEYS = 100;

  /** This fraction of the data is deleted again, because a full heap refuses {@code shard add}. */
  private static final int FREED_FRACTION = 6;

  /** The load's progress between {@code shard add} and the kill is at most this many rounds. */
  private static final int MAX_ROUNDS = 8;

  @TempDir private Path directory = Path.of("");

  static IntStream runs() {
    return IntStream.rangeClosed(1, Integer.getInteger("restart.runs", 1));
  }

  @ParameterizedTest(name = "run {0}")
  @MethodSource("runs")
  @Timeout(value = 20, unit = TimeUnit.MINUTES)
  void noReadIsWrongWhileFullNodesRestart(int run) throws IOException {
    SplittableRandom random = new SplittableRandom(TestSeed.get() * 1000 + run);
    try (SmallHeapCluster cluster =
        SmallHeapCluster.start(directory, nCopies(NODES.size(), HEAP_MEBIBYTES), 3)) {
      cluster.plain(0).load(List.of(AcrossShards.WRITE_TO_ALL));
      List<String> keys = cluster.step("filling", () -> fill(cluster));
      AuditedLoad load = new AuditedLoad(cluster.plainPorts(), keys, random.split());
      try (load) {
        cluster.step("the faults", () -> injectFaults(cluster, load, random));
        cluster.assertRestarts();
        cluster.step("the audit", () -> audit(cluster, load, keys));
      } finally {
        System.out.printf(
            "run %d: %d keys, %s, wrong values %s%n", run, keys.size(), load, load.wrongValues());
      }
      assertThat(load.wrongValues()).isEmpty();
    }
  }

  private static int injectFaults(
      SmallHeapCluster cluster, AuditedLoad load, SplittableRandom random) {
    load.awaitProgress(NODES);
    int leader =
        await().until(cluster::leaders, all -> all.size() > 3).getOrDefault(random.nextInt(3), 0);
    cluster.kill(leader);
    load.awaitProgress(NODES.stream().filter(node -> node != leader).toList());
    cluster.restart(leader);
    load.awaitProgress(NODES);
    cluster.addShard();
    for (int rounds = 1 + random.nextInt(MAX_ROUNDS); rounds > 0; rounds--) {
      load.awaitProgress(NODES);
    }
    return leader;
  }

  /** Returns the keys that remain. SETRANGE keeps the log small. */
  private static List<String> fill(SmallHeapCluster cluster) throws IOException {
    List<String> keys = new ArrayList<>();
    try (RespSocket socket = connect(cluster)) {
      String refusal = "";
      for (int first = 0; !refusal.startsWith("-OOM"); first += BATCH_KEYS) {
        List<String> batch =
            IntStream.range(first, first + BATCH_KEYS).mapToObj(i -> "data" + i).toList();
        for (String key : batch) {
          socket.write("SETRANGE", key, "" + (VALUE_BYTES - key.length()), key);
        }
        socket.flush();
        for (String key : batch) {
          String reply = socket.read();
          if (reply.equals(":" + VALUE_BYTES)) {
            keys.add(key);
          } else {
            refusal = reply;
          }
        }
      }
      for (int freed = keys.size() / FREED_FRACTION; freed > 0; freed--) {
        assertThat(socket.call("DEL", keys.removeLast())).isEqualTo(":1");
      }
    }
    assertThat((long) keys.size() * VALUE_BYTES).isGreaterThan((HEAP_MEBIBYTES << 20) / 3);
    return keys;
  }

  private static List<String> audit(SmallHeapCluster cluster, AuditedLoad load, List<String> keys)
      throws IOException {
    load.awaitProgress(NODES);
    try (RespSocket socket = connect(cluster)) {
      for (int from = 0; from < keys.size(); from += BATCH_KEYS) {
        List<String> batch = keys.subList(from, Math.min(keys.size(), from + BATCH_KEYS));
        await().pollInSameThread().pollDelay(Duration.ZERO).until(() -> hasLengths(socket, batch));
      }
    }
    return keys;
  }

  /** Fails for a wrong length, and returns false if any reply was an error. */
  private static boolean hasLengths(RespSocket socket, List<String> keys) throws IOException {
    for (String key : keys) {
      socket.write("STRLEN", key);
    }
    socket.flush();
    boolean isComplete = true;
    for (String key : keys) {
      String reply = socket.read();
      if (reply.startsWith("-")) {
        isComplete = false;
      } else {
        assertThat(reply).as("length of %s", key).isEqualTo(":" + VALUE_BYTES);
      }
    }
    return isComplete;
  }

  private static RespSocket connect(SmallHeapCluster cluster) throws IOException {
    return new RespSocket(cluster.plainPortOfFollower().getPort(), TestTimeouts.WAIT);
  }
}
