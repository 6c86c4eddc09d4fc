package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.exceptions.JedisException;

/**
 * A backup loads into a real Redis, contains every key unchanged, and is a point-in-time snapshot
 * across all shards, even while nodes are killed.
 */
@Tag("cluster")
final class BackupTest {
  private static final int NODES = 3;
  private static final int KEYS = 5_000;
  private static final int USAGE = 2;
  private static final int LOCAL_FAILURE = 9;
  private static final int SOCKET_MILLIS = 60_000;
  private static final long FAR_FUTURE_MILLIS = 4_000_000_000_000L;

  /** Hash tags that map to the first, second and third of three shards. */
  private static final List<String> TAGS = List.of("{b}", "{c}", "{a}");

  @Test
  void realRedisLoadsBackupWithSameKeys(@TempDir Path directory) throws Exception {
    assumeTrue(RedisServer.isInstalled(), "redis-server is not installed");
    try (ProcessCluster cluster = ProcessCluster.startStable(NODES, "--shards", "3")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        try (RedisClusterClient client = client(cluster)) {
          fill(client);
          Path dump = directory.resolve("dump.rdb");
          Launcher.Result result = cluster.flotilla("backup", dump.toString());
          System.out.println(result.output());
          assertThat(result.exitCode()).as(result.output()).isZero();
          assertThat(result.output()).contains("Compatible with Redis 7.0 or later");
          assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(dump)))
              .isEqualTo("rw-------");
          try (RedisServer redis = RedisServer.onDump(directory);
              Jedis reference = jedis(redis.address())) {
            assertThat(reference.fcall("get", List.of("key:1"), List.of())).isEqualTo("value:1");
            assertSameKeys(client, reference);
          }
          assertBadTargetsAreRejected(cluster, directory);
        }
      });
    }
  }

  private static Jedis jedis(InetSocketAddress address) {
    return new Jedis(
        new HostAndPort(address.getHostString(), address.getPort()),
        DefaultJedisClientConfig.builder().socketTimeoutMillis(SOCKET_MILLIS).build());
  }

  static RedisClusterClient client(ProcessCluster cluster) {
    InetSocketAddress first = cluster.client(0);
    return RedisClusterClient.builder()
        .nodes(Set.of(new HostAndPort(first.getHostString(), first.getPort())))
        .clientConfig(DefaultJedisClientConfig.builder().socketTimeoutMillis(SOCKET_MILLIS).build())
        .build();
  }

  /** Writes small and large values of all types, keys with a TTL, and a function library. */
  static void fill(RedisClusterClient client) {
    client.functionLoadReplace(
        "#!lua name=lib\nredis.register_function('get', function(keys) return redis.call('GET', keys[1]) end)");
    for (int i = 0; i < KEYS; i++) {
      client.set("key:" + i, "value:" + i);
      if (i % 5 == 0) {
        client.pexpireAt("key:" + i, FAR_FUTURE_MILLIS + i);
      }
    }
    client.set("long", "x".repeat(3_000_000));
    String[] many = new String[1_000];
    for (int i = 0; i < 30; i++) {
      for (int j = 0; j < many.length; j++) {
        many[j] = "element:" + i + ":" + j;
        if (j % 10 == 0) {
          client.hset("hash", "field:" + i + ":" + j, many[j]);
          client.zadd("zset", i + j / 7.0, many[j]);
          client.xadd("stream", redis.clients.jedis.StreamEntryID.NEW_ENTRY, Map.of("f", many[j]));
        }
      }
      client.rpush("list", many);
      client.sadd("set", many);
    }
    client.sadd("numbers", "1", "70000", "-5");
    client.sadd("few", "a", "b");
    client.hset("small", Map.of("f", "v"));
    client.zadd("scores", 1.5, "m");
    client.rpush("queue", "a", "b");
    client.pfadd("visitors", "a", "b");
    client.xgroupCreate("stream", "group", new redis.clients.jedis.StreamEntryID(0, 0), false);
  }

  private static void assertSameKeys(RedisClusterClient client, Jedis reference) {
    Set<String> keys = new TreeSet<>(reference.keys("*"));
    assertThat((long) keys.size()).isEqualTo(client.dbSize());
    for (String key : keys) {
      assertThat(reference.pexpireTime(key)).as(key).isEqualTo(client.pexpireTime(key));
      assertThat(content(reference, key)).as(key).isEqualTo(content(client, key));
    }
  }

  /** Returns a key's content in an order that is independent of its encoding. */
  private static Object content(redis.clients.jedis.commands.JedisCommands from, String key) {
    String type = from.type(key);
    return switch (type) {
      case "string" -> String.valueOf(from.get(key));
      case "list" -> from.lrange(key, 0, -1);
      case "set" -> new TreeSet<>(from.smembers(key));
      case "hash" -> from.hgetAll(key);
      case "zset" -> from.zrangeWithScores(key, 0, -1).toString();
      case "stream" -> from.xrange(key, "-", "+").toString();
      default -> throw new AssertionError(key + " is a " + type);
    };
  }

  /** Checks the data written by {@link #fill}, except for the stream IDs. */
  static void assertFilled(RedisClusterClient client) {
    assertThat(client.fcall("get", List.of("key:1"), List.of())).isEqualTo("value:1");
    for (int i = 0; i < KEYS; i++) {
      assertThat(client.get("key:" + i)).isEqualTo("value:" + i);
    }
    assertThat(client.strlen("long")).isEqualTo(3_000_000);
    assertThat(client.llen("list")).isEqualTo(30_000);
    assertThat(client.lindex("list", 29_999)).isEqualTo("element:29:999");
    assertThat(client.scard("set")).isEqualTo(30_000);
    assertThat(client.hlen("hash")).isEqualTo(3_000);
    assertThat(client.zscore("zset", "element:3:10")).isEqualTo(3 + 10 / 7.0);
    assertThat(client.xlen("stream")).isEqualTo(3_000);
    assertThat(client.xinfoGroups("stream")).hasSize(1);
    assertThat(client.smembers("numbers")).containsExactlyInAnyOrder("1", "70000", "-5");
    assertThat(client.pfcount("visitors")).isEqualTo(2);
  }

  private static void assertBadTargetsAreRejected(ProcessCluster cluster, Path directory)
      throws IOException {
    Path letter = Files.writeString(directory.resolve("letter.txt"), "Dear all");
    Launcher.Result other = cluster.flotilla("backup", letter.toString());
    assertThat(other.exitCode()).as(other.output()).isEqualTo(USAGE);
    assertThat(letter).hasContent("Dear all");
    Launcher.Result full = cluster.flotilla("backup", "/dev/full");
    assertThat(full.exitCode()).as(full.output()).isEqualTo(LOCAL_FAILURE);
    assertThat(full.output()).contains("No space left").contains("No backup was created");
    Launcher.Result nowhere = cluster.flotilla("backup", directory + "/no/such/folder.rdb");
    assertThat(nowhere.exitCode()).as(nowhere.output()).isEqualTo(LOCAL_FAILURE);
    try (Stream<Path> left = Files.list(directory)) {
      assertThat(left).noneMatch(file -> file.toString().endsWith(".part"));
    }
  }

  /**
   * A writer increments a counter on each shard in order, so a later shard's count is never ahead
   * of an earlier one's. A point-in-time snapshot must preserve that, across leader changes too.
   */
  @Test
  void backupIsPointInTimeAcrossShards(@TempDir Path directory) throws Exception {
    assumeTrue(RedisServer.isInstalled(), "redis-server is not installed");
    try (ProcessCluster cluster = ProcessCluster.start(NODES, "--shards", "3")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        AtomicBoolean stop = new AtomicBoolean();
        AtomicInteger written = new AtomicInteger();
        Thread writer = Thread.ofPlatform().start(() -> write(cluster, stop, written));
        try {
          for (int i = 0; i < 4; i++) {
            if (i == 2) {
              cluster.kill(cluster.leaderOf(1));
            }
            int acknowledged = written.get();
            Path dump = directory.resolve("cut" + i + ".rdb");
            Launcher.Result result = cluster.flotilla("backup", dump.toString());
            assertThat(result.exitCode()).as(result.output()).isZero();
            List<Integer> counts = counts(dump, Files.createDirectory(directory.resolve("r" + i)));
            System.out.println("Backup " + i + ": " + counts + ", " + acknowledged + " before");
            assertThat(counts.get(0)).isGreaterThanOrEqualTo(counts.get(1));
            assertThat(counts.get(1)).isGreaterThanOrEqualTo(counts.get(2));
            assertThat(counts.get(0) - counts.get(2)).isLessThanOrEqualTo(1);
            assertThat(counts.get(2)).isGreaterThanOrEqualTo(acknowledged);
          }
        } finally {
          stop.set(true);
          writer.join();
        }
        assertThat(written.get()).isPositive();
      });
    }
  }

  /** Writes each number to all shards in order, retrying until it is acknowledged. */
  private static void write(ProcessCluster cluster, AtomicBoolean stop, AtomicInteger written) {
    try (RedisClusterClient client = client(cluster)) {
      for (int i = 1; !stop.get(); i++) {
        for (String tag : TAGS) {
          boolean done = false;
          while (!done && !stop.get()) {
            done = isAcknowledged(client, "count" + tag, i);
          }
        }
        if (!stop.get()) {
          written.set(i);
        }
      }
    }
  }

  /** The write is idempotent, so it is safe to retry if this returns false. */
  private static boolean isAcknowledged(RedisClusterClient client, String key, int number) {
    try {
      return client.set(key, "" + number).equals("OK");
    } catch (JedisException e) {
      return false;
    }
  }

  private static List<Integer> counts(Path dump, Path directory) throws IOException {
    Files.copy(dump, directory.resolve("dump.rdb"));
    try (RedisServer redis = RedisServer.onDump(directory);
        Jedis reference = jedis(redis.address())) {
      List<Integer> counts = new ArrayList<>();
      for (String tag : TAGS) {
        String count = reference.get("count" + tag);
        counts.add(count == null ? 0 : Integer.parseInt(count));
      }
      return counts;
    }
  }
}
