package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.testing.launch.Launcher;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntToLongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.RedisProtocol;

/**
 * Clients keep running while nodes are added or removed, and removed shards leave no files behind.
 */
@Tag("cluster")
final class GrowingClusterTest {
  private static final int KEYS = 50;

  private final ProcessCluster cluster = ProcessCluster.startStable(3);
  private volatile boolean stopping;

  @Test
  void nodesAndShardsAreAddedAndRemovedOnline() throws Exception {
    try (cluster) {
      cluster.run(() -> {
        growUnderClients();
        shardsLeaveNothingBehind();
        lostNodeIsRebuiltAndRetired();
        cluster.assertReplicasAgree();
      });
    }
  }

  private String flotilla(int exitCode, String... args) {
    Launcher.Result result = cluster.flotilla(args);
    assertThat(result.exitCode()).as(result.output()).isEqualTo(exitCode);
    return result.output();
  }

  private void growUnderClients() {
    assertThat(flotilla(1, "node", "remove", "n3")).contains("flotilla node add");
    try (var jedis = JedisTest.client(cluster, RedisProtocol.RESP3);
        var lettuce = LettuceTest.client(cluster);
        var connection = lettuce.connect()) {
      jedis.functionLoad(
          "#!lua name=counting\nredis.register_function('count', function(keys) return redis.call('INCR', keys[1]) end)");
      List<CompletableFuture<Void>> clients =
          List.of(
              count(key -> (Long) jedis.fcall("count", List.of("jedis" + key), List.of())),
              count(key -> connection.sync().incr("lettuce" + key)));
      try {
        assertThat(cluster.grow().output()).contains("Cluster ready: 4 nodes, 4 shards");
      } finally {
        stopping = true;
      }
      clients.forEach(CompletableFuture::join);
    }
    assertThat(cluster.awaitHealthy().getNodesList())
        .hasSize(4)
        .allMatch(node -> node.getReplicaOfCount() == 3);
  }

  /**
   * Increments counters until stopped. Fails on any error and on a lost or duplicated increment.
   */
  private CompletableFuture<Void> count(IntToLongFunction increment) {
    return CompletableFuture.runAsync(
        () -> {
          for (int i = 0; !stopping; i++) {
            assertThat(increment.applyAsLong(i % KEYS)).isEqualTo(i / KEYS + 1);
            LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
          }
        },
        Thread::startVirtualThread);
  }

  private void shardsLeaveNothingBehind() {
    String group = cluster.status().getShards(0).getGroup().getGroupId();
    assertThat(flotilla(0, "shard", "split", "0", "--dry-run")).contains("shard 4 gets 2048 slots");
    assertThat(flotilla(0, "shard", "remove", "0")).contains("done");
    await()
        .ignoreException(UncheckedIOException.class)
        .untilAsserted(() -> {
          try (Stream<Path> files = Files.walk(cluster.directory())) {
            assertThat(files).noneMatch(file -> file.toString().contains(group));
          }
        });
  }

  private void lostNodeIsRebuiltAndRetired() {
    cluster.kill(1);
    flotilla(0, "config", "set", "flotilla-rebuild-after", "5", "--timeout", "60s");
    await()
        .pollInterval(Duration.ofMillis(500))
        .untilAsserted(() ->
            assertThat(cluster.status().getNodesList())
                .hasSize(3)
                .allMatch(node -> node.getMetadataVoter() && node.getReplicaOfCount() == 3));
    assertThat(flotilla(0, "operations", "--wait")).contains("remove n2 (automatic)");
    assertThat(flotilla(0, "up")).contains("Cluster ready: 3 nodes, 3 shards");
    assertThat(cluster.log(1)).contains("its id is retired");
    await()
        .until(() ->
            cluster.status().getShardsList().stream().mapToLong(ShardStatus::getKeys).sum()
                == 2 * KEYS);
  }
}
