package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.cluster.SharedCluster;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClusterClient;

/**
 * Once a node acknowledges a script or function library, shards led by other nodes must have it.
 */
@Tag("cluster")
@ExtendWith(SharedCluster.class)
final class ClusterScriptingTest {
  private static final List<String> KEY_OF_EACH_SHARD = List.of("a", "b", "c");
  private static final JedisClientConfig LONG_TIMEOUT_CONFIG =
      DefaultJedisClientConfig.builder().socketTimeoutMillis(60_000).build();

  @Test
  void loadOnAnyNodeIsImmediatelyVisibleOnAllShards(ProcessCluster cluster) {
    try (RedisClusterClient client = client(cluster)) {
      for (int node = 0; node < cluster.nodes(); node++) {
        try (Jedis one = new Jedis(address(cluster, node), LONG_TIMEOUT_CONFIG)) {
          String sha1 = one.scriptLoad("return " + node);
          one.functionLoadReplace(library("anywhere", node));
          for (String key : KEY_OF_EACH_SHARD) {
            assertThat(client.fcall("anywhere", List.of(key), List.of())).isEqualTo((long) node);
            assertThat(client.evalsha(sha1, 1, key)).isEqualTo((long) node);
          }
        }
      }
      client.functionDelete("anywhere");
    }
  }

  /** Jedis sends both commands to every node and throws if any node rejects one. */
  @Test
  void clientMayBroadcastFunctionCommands(ProcessCluster cluster) {
    try (RedisClusterClient client = client(cluster)) {
      assertThat(client.functionLoad(library("everywhere", 1))).isEqualTo("everywhere");
      assertThat(client.functionDelete("everywhere")).isEqualTo("OK");
      for (String key : KEY_OF_EACH_SHARD) {
        assertThatThrownBy(() -> client.fcall("everywhere", List.of(key), List.of()))
            .hasMessage("ERR Function not found");
      }
    }
  }

  private static String library(String name, int returnValue) {
    return "#!lua name="
        + name
        + "\nredis.register_function('"
        + name
        + "', function() return "
        + returnValue
        + " end)";
  }

  private static RedisClusterClient client(ProcessCluster cluster) {
    return RedisClusterClient.builder()
        .nodes(Set.of(address(cluster, 0)))
        .clientConfig(LONG_TIMEOUT_CONFIG)
        .build();
  }

  private static HostAndPort address(ProcessCluster cluster, int node) {
    InetSocketAddress address = cluster.client(node);
    return new HostAndPort(address.getHostString(), address.getPort());
  }
}
