package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.Launcher;
import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestTimeouts;
import java.net.InetSocketAddress;
import org.awaitility.Awaitility;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.util.JedisClusterCRC16;

/** Who leads the shard of a key, for tests of what clients do when that changes. */
final class Leaderships {
  private Leaderships() {}

  static int leaderOf(ProcessCluster cluster, String key) {
    return cluster.leaderOf(shardOf(cluster, key));
  }

  /** Hands the leadership to the next node, and returns when that leads. */
  static void move(ProcessCluster cluster, String key) {
    String next = ProcessCluster.nameOf((leaderOf(cluster, key) + 1) % cluster.nodes());
    Launcher.Ended transfer =
        cluster.flotilla("transfer-leader", Integer.toString(shardOf(cluster, key)), "--to", next);
    cluster.awaitSettled();
    assertThat(ProcessCluster.nameOf(leaderOf(cluster, key))).as(transfer.output()).isEqualTo(next);
  }

  /** Returns when a client is blocked at the leader. */
  static void awaitWaiter(ProcessCluster cluster, String key) {
    Awaitility.await("a client waits")
        .atMost(TestTimeouts.WAIT)
        .ignoreExceptionsInstanceOf(JedisException.class)
        .until(() -> {
          InetSocketAddress address = cluster.client(leaderOf(cluster, key));
          try (Jedis direct = new Jedis(address.getHostString(), address.getPort())) {
            return !direct.info("clients").contains("blocked_clients:0");
          }
        });
  }

  private static int shardOf(ProcessCluster cluster, String key) {
    int slot = JedisClusterCRC16.getSlot(key);
    return cluster.status().getShardsList().stream()
        .filter(shard ->
            shard.getSlotsList().stream()
                .anyMatch(range -> range.getFirst() <= slot && slot <= range.getLast()))
        .findAny()
        .orElseThrow()
        .getNumber();
  }
}
