package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.redis.RedisProcess;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;

/** The two procedures of continuous backup: undoing a FLUSHALL, and replacing a lost cluster. */
@Tag("cluster")
final class ArchiveRecoveryTest {
  private static final int NODES = 3;
  private static final int WRITES_PER_PHASE = 300;
  private static final int SOCKET_MILLIS = 60_000;
  private static final int BAD_FILE = 12;

  /** Every key whose write was acknowledged. Its value is its name. */
  private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();

  private final Semaphore writes = new Semaphore(0);
  private List<String> expected = List.of();
  private Instant beforeModules = Instant.EPOCH;

  @Test
  void undoesFlushAndRecoversLostCluster(@TempDir Path directory) throws Exception {
    String url = Files.createDirectory(directory.resolve("archive")).toString();
    try (ProcessCluster cluster = ProcessCluster.startStable(NODES, "--plain", "--shards", "3")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        startArchive(cluster, url);
        flushUnderLoad(cluster);
        run(cluster, 0, "restore", "--from", url, "--before-flush", "last", "--existing", "skip");
        assertData(cluster);
        run(cluster, 0, "archive", "sync", "--base");
        try (Jedis client = plain(cluster, 0)) {
          client.set("last", "write");
        }
        run(cluster, 0, "archive", "sync");
        cluster.kill(List.of(0, 1, 2));
      });
    }
    try (ProcessCluster cluster = ProcessCluster.startStable(1, "--plain", "--shards", "2")) {
      cluster.run(() -> {
        assertThat(run(cluster, 0, "archive", "list", url)).containsOnlyOnce("FLUSHALL");
        assertThat(run(cluster, 0, "archive", "verify", url)).contains("compared 3 shard digests");
        assertThat(run(cluster, BAD_FILE, "restore", "--from", url, "--at", "2020-01-01 10:00"))
            .contains("nearest recoverable times");
        assertThat(run(cluster, 0, "restore", "--from", url))
            .contains("recovered from the archive", "users were applied", "no archive yet")
            .doesNotContain("from Redis");
        assertData(cluster);
        try (Jedis client = plain(cluster, 0)) {
          assertThat(client.get("last")).isEqualTo("write");
          assertThat(client.fcall("one", List.of("k"), List.of())).isEqualTo(1L);
          assertThat(client.aclUsers()).contains("app");
        }
        String dump = directory.resolve("dump.rdb").toString();
        run(cluster, 0, "archive", "export", url, dump, "--at", beforeModules.toString());
      });
    }
    assertRedisLoads(directory);
  }

  private void startArchive(ProcessCluster cluster, String url) {
    try (Jedis client = plain(cluster, 0)) {
      client.set("in-base", "1");
      run(cluster, 0, "archive", "start", url, "--upload-every", "1s");
      client.aclSetUser("app", "on", ">secret", "+get");
      client.functionLoad(
          "#!lua name=lib\nredis.register_function('one', function() return 1 end)");
      client.select(3);
      client.rpush("numbered", "a", "b");
      client.select(0);
      run(cluster, 0, "archive", "sync");
      beforeModules = Instant.now(); // An older Redis cannot load their values.
      run(cluster, 0, "archive", "sync");
      call(client, "JSON.SET", "json", "$", "{\"n\":1}");
      call(client, "BF.ADD", "bloom", "member");
    }
  }

  /** Expects the writes acknowledged before the flush was sent, and those sent after its reply. */
  private void flushUnderLoad(ProcessCluster cluster) throws Exception {
    AtomicBoolean stop = new AtomicBoolean();
    List<String> keys = new ArrayList<>();
    try (ExecutorService threads = Executors.newCachedThreadPool();
        Jedis client = plain(cluster, 0)) {
      List<Future<?>> writers = new ArrayList<>();
      for (int i = 0; i < NODES; i++) {
        int node = i;
        writers.add(threads.submit(() -> write(cluster, node, stop)));
      }
      try {
        awaitWrites();
        client.set("overwritten", "old");
        keys.addAll(acknowledged);
        client.flushAll();
        client.set("overwritten", "new");
        awaitWrites();
      } finally {
        stop.set(true);
      }
      for (Future<?> writer : writers) {
        writer.get();
      }
      assertThat(client.exists("in-base")).isFalse();
      keys.addAll(client.keys("w:*"));
      assertThat(keys).contains(List.copyOf(acknowledged).getLast());
    }
    expected = keys;
  }

  private void awaitWrites() throws InterruptedException {
    writes.drainPermits();
    assertThat(writes.tryAcquire(WRITES_PER_PHASE, SOCKET_MILLIS, TimeUnit.MILLISECONDS)).isTrue();
  }

  /** The first writer's pairs of keys are mostly transactions across shards. */
  private void write(ProcessCluster cluster, int node, AtomicBoolean stop) {
    try (Jedis client = plain(cluster, node)) {
      for (int i = 0; !stop.get(); i++) {
        String key = "w:" + node + ":" + i;
        if (node == 0) {
          client.mset(key, key, key + "+", key + "+");
          acknowledged.add(key + "+");
        } else {
          client.set(key, key);
        }
        acknowledged.add(key);
        writes.release();
      }
    }
  }

  private void assertData(ProcessCluster cluster) {
    try (Jedis client = plain(cluster, 0)) {
      assertThat(client.mget(expected.toArray(String[]::new))).isEqualTo(expected);
      assertThat(client.mget("in-base", "overwritten")).containsExactly("1", "new");
      assertThat(call(client, "JSON.GET", "json"))
          .isEqualTo("{\"n\":1}".getBytes(StandardCharsets.UTF_8));
      assertThat(call(client, "BF.EXISTS", "bloom", "member")).isEqualTo(1L);
      client.select(3);
      assertThat(client.lrange("numbered", 0, -1)).containsExactly("a", "b");
    }
  }

  private static void assertRedisLoads(Path directory) {
    assumeTrue(RedisProcess.isInstalled(), "redis-server is not installed");
    try (RedisProcess redis = RedisProcess.start(directory);
        Jedis client = connect(redis.port())) {
      assertThat(client.keys("*")).containsExactly("in-base");
      assertThat(client.fcall("one", List.of(), List.of())).isEqualTo(1L);
      client.select(3);
      assertThat(client.lrange("numbered", 0, -1)).containsExactly("a", "b");
    }
  }

  private static Object call(Jedis client, String command, String... arguments) {
    return client.sendCommand(() -> command.getBytes(StandardCharsets.UTF_8), arguments);
  }

  private static Jedis plain(ProcessCluster cluster, int node) {
    return connect(cluster.client(node).getPort() + TestPorts.PLAIN_OFFSET);
  }

  private static Jedis connect(int port) {
    return new Jedis(
        new HostAndPort("127.0.0.1", port),
        DefaultJedisClientConfig.builder().socketTimeoutMillis(SOCKET_MILLIS).build());
  }

  private static String run(ProcessCluster cluster, int exitCode, String... args) {
    Launcher.Result result = cluster.flotilla(args);
    System.out.println(result.output());
    assertThat(result.exitCode()).as(result.output()).isEqualTo(exitCode);
    return result.output();
  }
}
