package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.HostPort;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.testing.TestTimeouts;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.exceptions.JedisDataException;

/** End-to-end tests with real nodes, real sockets and a real client. */
@Tag("cluster")
final class ClusterInProcessTest {

  /** Jedis's default socket timeout is two seconds, which one stall exceeds. */
  private static final JedisClientConfig CLIENT =
      DefaultJedisClientConfig.builder().timeoutMillis((int) TestTimeouts.WAIT.toMillis()).build();

  @TempDir Path directory;

  private static RedisClusterClient jedis(NodesInProcess nodes) {
    Set<HostAndPort> seeds =
        nodes.names().stream()
            .map(nodes::client)
            .map((HostPort e) -> new HostAndPort(e.host(), e.port()))
            .collect(Collectors.toSet());
    return RedisClusterClient.builder().nodes(seeds).clientConfig(CLIENT).build();
  }

  @Test
  void threeNodesBootstrapAndServe() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3).withLongDeadlines()) {
      nodes.startAll();
      try (RedisClusterClient jedis = jedis(nodes)) {
        for (int i = 0; i < 100; i++) {
          String key = "key-" + i;
          String value = "value-" + i;
          await()
              .pollDelay(Duration.ZERO)
              .ignoreExceptions()
              .until(() -> "OK".equals(jedis.set(key, value)));
          assertThat(jedis.get(key)).isEqualTo(value);
        }
      }
      assertThat(nodes.halted()).isNull();
    }
  }

  /** SIGTERM and a rolling restart both end in {@link RunningNode#close}. */
  @Test
  void gracefulStopLeavesShortLog() throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1)
            .withLongDeadlines()
            .with("snapshot.every-entries", "100")) {
      nodes.startAll();
      try (RedisClusterClient jedis = jedis(nodes)) {
        await().ignoreExceptions().until(() -> !jedis.exists("counter"));
        for (int i = 0; i < 40; i++) {
          jedis.incr("counter");
        }
      }

      nodes.stop("n1");
      nodes.startAll();

      ClusterMember member = requireNonNull(nodes.node("n1").member());
      GroupId shard = member.shards().shards().iterator().next().group();
      assertThat(requireNonNull(member.raft().status(shard)).snapshot()).isGreaterThan(40);
      try (RedisClusterClient jedis = jedis(nodes)) {
        await().ignoreExceptions().until(() -> "40".equals(jedis.get("counter")));
      }
    }
  }

  /**
   * Settings that affect commands are committed by the metadata group and reach the shards through
   * their own logs. They must be in effect as soon as the client receives OK.
   */
  @Test
  void settingIsAppliedBeforeConfigSetReplies() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();
      HostPort only = nodes.client(nodes.names().getFirst());
      try (Jedis jedis = new Jedis(only.host(), only.port(), CLIENT)) {
        await().ignoreExceptions().until(() -> "OK".equals(jedis.set("before", "1")));
        for (int round = 0; round < 5; round++) {
          jedis.configSet("hash-max-listpack-entries", "0");
          jedis.hset("large" + round, "field", "value");
          assertThat(jedis.objectEncoding("large" + round)).isEqualTo("hashtable");
          jedis.configSet("hash-max-listpack-entries", "128");
          jedis.hset("small" + round, "field", "value");
          assertThat(jedis.objectEncoding("small" + round)).isEqualTo("listpack");
        }
      }
      assertThat(nodes.halted()).isNull();
    }
  }

  /**
   * A command is one log entry, so its length is limited, though far above typical values. A value
   * at the limit works end to end; a longer one gets an actionable error and the connection stays
   * usable.
   */
  @Test
  void storesMaxLengthValueAndRejectsLongerOne() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3).withLongDeadlines()) {
      nodes.with("write.max-command-mebibytes", "8").startAll();
      HostPort any = nodes.client(nodes.names().getFirst());
      try (RedisClusterClient jedis = jedis(nodes);
          Jedis one = new Jedis(any.host(), any.port(), CLIENT)) {
        int maxBytes =
            Integer.parseInt(one.configGet("proto-max-bulk-len").get("proto-max-bulk-len"));
        assertThat(maxBytes).isEqualTo(8 << 20);
        byte[] key = "large".getBytes(StandardCharsets.US_ASCII);
        byte[] value = new byte[maxBytes];
        new Random(5).nextBytes(value);
        await().ignoreExceptions().until(() -> "OK".equals(jedis.set(key, value)));
        // Only an exception is retried: the first reply must have the acknowledged value.
        boolean same =
            await()
                .ignoreExceptions()
                .until(() -> Arrays.equals(value, jedis.get(key)), result -> true);
        assertThat(same).isTrue();

        assertThatThrownBy(() -> jedis.set(key, new byte[maxBytes + (2 << 20)]))
            .isInstanceOf(JedisDataException.class)
            .hasMessageStartingWith("ERR ")
            .hasMessageContaining("write.max-command-mebibytes");
        assertThat(jedis.strlen(key)).isEqualTo(maxBytes);
      }
      assertThat(nodes.halted()).isNull();
    }
  }
}
