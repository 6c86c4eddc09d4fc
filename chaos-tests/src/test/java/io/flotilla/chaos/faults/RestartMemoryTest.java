package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.UpCluster;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Each shard in turn holds much data, so the old sizes of a node's replicas add up to more than its
 * heap. The peaks are too small to trigger a snapshot when they end, so they stay in the files.
 */
@Tag("cluster")
final class RestartMemoryTest {
  private static final int SHARDS = 4;
  private static final int PEAK_BYTES = 44 << 20;
  private static final String HEAP = "-Xmx176m";
  private static final Pattern NEEDED_HEAP = Pattern.compile("Raise -Xmx to about (\\d+m)");

  @TempDir private Path directory = Path.of("");

  /** G1 leaves a third of each region unused with the second size, and doubles the third. */
  @ParameterizedTest
  @CsvSource({"65536, true", "360000, false", "1048576, false"})
  void nodeRestartsOnTheHeapThatItRanWith(int valueBytes, boolean takesSnapshots)
      throws IOException {
    try (UpCluster cluster = start(1, HEAP)) {
      List<String> kept = fillInTurn(cluster, valueBytes, takesSnapshots);
      cluster.succeed("down");

      cluster.start();

      awaitKeys(cluster, 0, kept, valueBytes);
      assertThat(cluster.log(0)).doesNotContain("OutOfMemoryError");
    }
  }

  @Test
  void followerReplaysWhatItMissed() throws IOException {
    try (UpCluster cluster = start(3, HEAP)) {
      String pid = Files.readString(cluster.home(2).resolve("node.pid")).split(" ", 2)[0];
      ProcessHandle follower = ProcessHandle.of(Long.parseLong(pid)).orElseThrow();
      follower.destroy();
      await().until(() -> cluster.log(2).contains("node has stopped"));
      List<String> kept = fillInTurn(cluster, 1 << 18, false);

      cluster.start();

      await().until(() -> cluster.run("status").output().contains(": ok\n"));
      assertThat(cluster.log(2)).doesNotContain("OutOfMemoryError");
      cluster.succeed("verify");
      awaitKeys(cluster, 2, kept, 1 << 18);
    }
  }

  @Test
  void nodeThatIsTooSmallStaysUpAndNamesTheHeapThatItNeeds() throws IOException {
    try (UpCluster cluster = start(1, "-Xmx512m")) {
      List<String> keys = new ArrayList<>();
      for (String tag : tags(cluster)) {
        keys.addAll(fill(cluster, tag, 1 << 16));
      }
      cluster.succeed("down");

      setHeap(cluster, HEAP);
      cluster.run("up", "--timeout=5s");
      await().until(() -> cluster.run("status").output().contains("(-Xmx) is too small for shard"));
      await().until(() -> NEEDED_HEAP.matcher(cluster.log(0)).find());
      assertThat(cluster.log(0)).doesNotContain("OutOfMemoryError");
      cluster.succeed("down");

      setHeap(
          cluster,
          "-Xmx" + NEEDED_HEAP.matcher(cluster.log(0)).results().toList().getLast().group(1));
      cluster.start();
      awaitKeys(cluster, 0, keys, 1 << 16);
    }
  }

  private UpCluster start(int nodes, String heap) {
    UpCluster cluster = UpCluster.temporary(directory, nodes);
    cluster.setShards(SHARDS);
    cluster.setPlainPorts(true);
    setHeap(cluster, heap);
    cluster.start();
    return cluster;
  }

  private static void setHeap(LaunchedCluster cluster, String heap) {
    cluster.setEnvironment(Map.of("FLOTILLA_NODE_OPTS", heap + " -XX:TieredStopAtLevel=1"));
  }

  /** Returns the keys of the last shard, which stays full. */
  private static List<String> fillInTurn(UpCluster cluster, int valueBytes, boolean takesSnapshots)
      throws IOException {
    List<String> tags = tags(cluster);
    List<String> keys = List.of();
    for (int shard = 0; shard < SHARDS; shard++) {
      for (String key : keys) {
        awaitReply(cluster, 0, ":0", "DEL", key);
      }
      keys = fill(cluster, tags.get(shard), valueBytes);
      if (takesSnapshots) {
        cluster.succeed("snapshot", Integer.toString(shard));
      }
    }
    return keys;
  }

  /** SETRANGE keeps the log small, so a replica grows as fast as it can allocate. */
  private static List<String> fill(UpCluster cluster, String tag, int valueBytes) {
    List<String> keys = IntStream.range(0, PEAK_BYTES / valueBytes).mapToObj(i -> tag + i).toList();
    for (String key : keys) {
      awaitReply(cluster, 0, ":" + valueBytes, "SETRANGE", key, "" + (valueBytes - 1), "v");
    }
    return keys;
  }

  /** A hash tag for each shard. */
  private static List<String> tags(UpCluster cluster) throws IOException {
    List<String> tags = new ArrayList<>();
    try (RespSocket client = new RespSocket(cluster.port(0, Listener.CLIENT), TestTimeouts.WAIT)) {
      for (int i = 0; tags.size() < SHARDS; i++) {
        int slot = Integer.parseInt(client.call("CLUSTER", "KEYSLOT", "" + i).substring(1).trim());
        if (slot * SHARDS / 16_384 == tags.size()) {
          tags.add("{" + i + "}");
        }
      }
    }
    return tags;
  }

  private static void awaitKeys(UpCluster cluster, int node, List<String> keys, int valueBytes) {
    awaitReply(cluster, node, ":" + keys.size(), "DBSIZE");
    keys.forEach(key -> awaitReply(cluster, node, ":" + valueBytes, "STRLEN", key));
  }

  /** Repeats a command, because garbage or an election can make it fail for a moment. */
  private static void awaitReply(UpCluster cluster, int node, String reply, String... command) {
    await(String.join(" ", command))
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .ignoreExceptions()
        .until(() -> {
          try (RespSocket client =
              new RespSocket(cluster.port(node, Listener.PLAIN), TestTimeouts.WAIT)) {
            return client.call(command).trim().equals(reply);
          }
        });
  }
}
