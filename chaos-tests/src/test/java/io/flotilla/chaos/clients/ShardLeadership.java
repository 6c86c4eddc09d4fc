package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import java.net.InetSocketAddress;
import org.awaitility.Awaitility;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.util.JedisClusterCRC16;

/**
 * Finds and transfers the leadership of a key's shard, for tests of clients across leader changes.
 */
final class ShardLeadership {
  private ShardLeadership() {}

  static int leaderOf(ProcessCluster cluster, String key) {
    return cluster.leaderOf(shardOf(cluster, key));
  }

  /** Transfers leadership to the next node and waits until that node leads. */
  static void transferToNextNode(ProcessCluster cluster, String key) {
    String next = ProcessCluster.nameOf((leaderOf(cluster, key) + 1) % cluster.nodes());
    Launcher.Result transfer =
        cluster.flotilla("transfer-leader", Integer.toString(shardOf(cluster, key)), "--to", next);
    cluster.awaitSettled();
    assertThat(ProcessCluster.nameOf(leaderOf(cluster, key))).as(transfer.output()).isEqualTo(next);
  }

  /** Returns when a client is blocked at the leader. */
  static void awaitBlockedClient(ProcessCluster cluster, String key) {
    Awaitility.await("a client is blocked")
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
