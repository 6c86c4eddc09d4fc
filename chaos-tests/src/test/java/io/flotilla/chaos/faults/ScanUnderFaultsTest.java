package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A SCAN cursor is a position in an order that depends only on the keys
 * (docs/architecture.md#determinism). A client that continues its scan at the current leader, after
 * the leader is killed and after all replicas are restored from snapshots, receives every key that
 * existed throughout at least once. Other keys are added and deleted meanwhile, so that tables grow
 * and shrink during the scan.
 */
@Tag("cluster")
final class ScanUnderFaultsTest {
  private static final int NODES = 3;
  private static final int STABLE_KEYS = 3000;

  /** Number of keys added and deleted between two SCAN calls. */
  private static final int TRANSIENT_KEYS = 100;

  @Test
  void scanReturnsAllStableKeysAcrossLeaderChanges() throws Exception {
    try (ProcessCluster cluster = ProcessCluster.start(NODES, "--shards", "1")) {
      cluster.run(() -> {
        Walk walk = new Walk(cluster);
        List<String[]> writes = new ArrayList<>();
        IntStream.range(0, STABLE_KEYS).forEach(i -> writes.add(command("SET", "stays:" + i, "x")));
        walk.sendAll(writes);

        walk.advanceUntil(STABLE_KEYS / 4);
        cluster.kill(cluster.leaderOf(0));
        walk.advanceUntil(STABLE_KEYS / 2);

        cluster.up();
        cluster.awaitHealthy();
        Launcher.Result snapshot = cluster.flotilla("snapshot");
        assertThat(snapshot.exitCode()).as("flotilla snapshot: %s", snapshot.output()).isZero();
        cluster.kill(IntStream.range(0, NODES).boxed().toList());
        cluster.up();
        assertThat(cluster.awaitHealthy().getShards(0).getGroup().getReplicasList())
            .as("replicas that started from a snapshot")
            .hasSize(NODES)
            .allMatch(r -> r.getSnapshotIndex() > 0);
        walk.advanceUntil(STABLE_KEYS * 3 / 4);
        cluster.kill(cluster.leaderOf(0));
        walk.advanceUntil(Integer.MAX_VALUE);

        assertThat(walk.stableKeys).as("keys that existed throughout").hasSize(STABLE_KEYS);
      });
    }
  }

  private static String[] command(String... args) {
    return args;
  }

  /** One SCAN of the only shard, advanced step by step at the current leader. */
  private static final class Walk {
    private final ProcessCluster cluster;
    private final Set<String> stableKeys = new HashSet<>();
    private String cursor = "0";
    private boolean ended;
    private int step;

    Walk(ProcessCluster cluster) {
      this.cluster = cluster;
    }

    /** Continues until this many stable keys have been returned or the scan ends. */
    void advanceUntil(int found) {
      while (!ended && stableKeys.size() < found) {
        step++;
        churn();
        List<RespValue> reply =
            RespValue.elements(
                sendAll(List.<String[]>of(command("SCAN", cursor, "COUNT", "20"))).getFirst());
        cursor = RespValue.text(reply.getFirst());
        ended = cursor.equals("0");
        for (RespValue key : RespValue.elements(reply.getLast())) {
          if (RespValue.text(key).startsWith("stays:")) {
            stableKeys.add(RespValue.text(key));
          }
        }
      }
    }

    private void churn() {
      List<String[]> writes = new ArrayList<>();
      for (int i = 0; i < TRANSIENT_KEYS; i++) {
        writes.add(command("SET", "passes:" + step + ":" + i, "x"));
        writes.add(command("DEL", "passes:" + (step - 1) + ":" + i));
      }
      sendAll(writes);
    }

    /** Retries the commands until one node executes all of them while it is the leader. */
    List<RespValue> sendAll(List<String[]> commands) {
      return Awaitility.await("a leader replies")
          .pollDelay(Duration.ZERO)
          .until(() -> trySendAll(commands), Optional::isPresent)
          .orElseThrow();
    }

    private Optional<List<RespValue>> trySendAll(List<String[]> commands) {
      for (InetSocketAddress node : cluster.clients()) {
        try (RespConnection connection =
            RespConnection.open(node.getHostString(), node.getPort(), TestTimeouts.WAIT)) {
          // A non-leader has no slots to scan and reports a new SCAN as finished. So its replies
          // count only if it was the leader both before and after them.
          connection.write("GET", "stays:0");
          for (String[] command : commands) {
            connection.write(command);
          }
          connection.write("GET", "stays:0");
          connection.flush();
          List<RespValue> replies = new ArrayList<>();
          for (int i = 0; i < commands.size() + 2; i++) {
            replies.add(connection.read());
          }
          if (replies.stream().noneMatch(r -> r instanceof RespValue.Failure)) {
            return Optional.of(replies.subList(1, replies.size() - 1));
          }
        } catch (IOException gone) {
          // try the next node
        }
      }
      return Optional.empty();
    }
  }
}
