package io.flotilla.chaos.console;

import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * The load of a session store: 85% reads and 15% writes, at a rate that rises and falls. It stays
 * well below the capacity of three nodes on two cores, so that commands do not queue.
 */
final class SessionLoad implements AutoCloseable {
  private static final int KEYS = 300_000;
  private static final int FILL_BATCH = 500;
  private static final String VALUE = "v".repeat(200);
  private static final int CONNECTIONS = 4;
  private static final int COMMANDS_PER_SECOND = 4000;
  private static final int BURSTS_PER_SECOND = 50;
  private static final Duration RATE_PERIOD = Duration.ofMinutes(6);

  /** Bounds the client's memory while a shard has no leader. */
  private static final int MAX_OUTSTANDING = 2000;

  /** Lettuce logs every attempt to reconnect to a killed node. */
  private static final Logger LETTUCE = Logger.getLogger("io.lettuce");

  private final RedisClusterClient client;
  private final List<StatefulRedisClusterConnection<String, String>> connections =
      new ArrayList<>();
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final LongAdder succeeded = new LongAdder();
  private final LongAdder failed = new LongAdder();

  // Accessed by the timer's thread.
  private final Random random = new Random(1);
  private long sent;

  SessionLoad(int port) {
    LETTUCE.setLevel(Level.OFF);
    client = RedisClusterClient.create(RedisURI.create("127.0.0.1", port));
    client.setOptions(
        ClusterClientOptions.builder()
            .topologyRefreshOptions(
                ClusterTopologyRefreshOptions.builder()
                    .adaptiveRefreshTriggersTimeout(Duration.ofMillis(500))
                    .build())
            .build());
    for (int i = 0; i < CONNECTIONS; i++) {
      connections.add(client.connect());
    }
  }

  /** Writes all keys, and then starts the load. */
  void start() throws InterruptedException, ExecutionException {
    for (int first = 0; first < KEYS; first += FILL_BATCH) {
      List<RedisFuture<String>> replies = new ArrayList<>();
      for (int key = first; key < first + FILL_BATCH; key++) {
        replies.add(connections.getFirst().async().set("session:" + key, VALUE));
      }
      for (RedisFuture<String> reply : replies) {
        reply.get();
      }
    }
    var unused =
        timer.scheduleAtFixedRate(
            this::sendBurst, 0, 1000 / BURSTS_PER_SECOND, TimeUnit.MILLISECONDS);
  }

  private void sendBurst() {
    double phase = 2 * Math.PI * System.nanoTime() / RATE_PERIOD.toNanos();
    double count = (1 + 0.25 * Math.sin(phase)) * COMMANDS_PER_SECOND / BURSTS_PER_SECOND;
    var commands = connections.get(random.nextInt(CONNECTIONS)).async();
    for (int i = 0; i < count && sent - succeeded.sum() - failed.sum() < MAX_OUTSTANDING; i++) {
      String key = "session:" + random.nextInt(KEYS);
      RedisFuture<?> reply =
          switch (random.nextInt(20)) {
            case 0, 1 -> commands.set(key, VALUE);
            case 2 -> commands.expire(key, Duration.ofDays(1));
            case 3 -> commands.ttl(key);
            default -> commands.get(key);
          };
      sent++;
      var unused = reply.whenComplete((value, e) -> (e == null ? succeeded : failed).increment());
    }
  }

  String summary() {
    return "%,d commands succeeded and %,d failed".formatted(succeeded.sum(), failed.sum());
  }

  @Override
  public void close() {
    timer.close();
    client.shutdown();
  }
}
