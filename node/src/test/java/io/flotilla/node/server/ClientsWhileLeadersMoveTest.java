package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.HostPort;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;

/**
 * Leadership transfers by an operator or the balancer must be invisible to clients. Each client
 * increments its own counter, so a duplicated or lost write is detected as well as an error.
 */
@Tag("cluster")
final class ClientsWhileLeadersMoveTest {
  private static final int TRANSFERS = 6;

  @TempDir Path directory;

  @Test
  void clientsSeeNoErrorWhileLeadershipsAreTransferred() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3)) {
      // The test checks that clients do not notice a transfer, not how long one takes.
      nodes.withLongDeadlines().startAll();
      List<String> errors = java.util.Collections.synchronizedList(new ArrayList<>());
      AtomicBoolean done = new AtomicBoolean();
      AtomicLong operations = new AtomicLong();
      ConcurrentLinkedQueue<Thread> loaders = new ConcurrentLinkedQueue<>();
      List<HostPort> endpoints = nodes.names().stream().map(nodes::client).toList();
      RedisClusterClient lettuce =
          RedisClusterClient.create(
              endpoints.stream().map(e -> RedisURI.create(e.host(), e.port())).toList());
      try (StatefulRedisClusterConnection<String, String> connection = lettuce.connect();
          redis.clients.jedis.RedisClusterClient jedis =
              redis.clients.jedis.RedisClusterClient.builder()
                  .nodes(
                      endpoints.stream()
                          .map(e -> new HostAndPort(e.host(), e.port()))
                          .collect(Collectors.toSet()))
                  .clientConfig(
                      DefaultJedisClientConfig.builder()
                          .socketTimeoutMillis((int) TestTimeouts.WAIT.toMillis())
                          .build())
                  .build()) {
        for (int i = 0; i < 3; i++) {
          String key = "lettuce-" + i;
          loaders.add(
              loader(
                  key,
                  errors,
                  done,
                  operations,
                  () -> connection.sync().incr(key),
                  () -> connection.sync().get(key)));
        }
        for (int i = 0; i < 3; i++) {
          String key = "jedis-" + i;
          loaders.add(
              loader(key, errors, done, operations, () -> jedis.incr(key), () -> jedis.get(key)));
        }
        String last = null;
        for (int i = 0; i < TRANSFERS; i++) {
          last = transfer(nodes, i);
          long before = operations.get();
          await("operations after " + last)
              .until(() -> !errors.isEmpty() || operations.get() > before + 100);
          assertThat(errors).as("client errors as of %s", last).isEmpty();
        }
        done.set(true);
        for (Thread loader : loaders) {
          loader.join();
        }
      } finally {
        done.set(true);
        lettuce.shutdown();
      }
      assertThat(errors).isEmpty();
      assertThat(nodes.halted()).isNull();
    }
  }

  private interface Step<T> {
    T run() throws Exception;
  }

  /** Increments and reads in a loop; each reply must be the next number. */
  private static Thread loader(
      String key,
      List<String> errors,
      AtomicBoolean done,
      AtomicLong operations,
      Step<Long> increment,
      Step<String> read) {
    return Thread.ofPlatform()
        .start(() -> {
          try {
            for (long next = 1; !done.get(); next++) {
              long incremented = increment.run();
              String value = read.run();
              if (incremented != next || !Long.toString(next).equals(value)) {
                errors.add(
                    key
                        + ": INCR returned "
                        + incremented
                        + " and GET returned "
                        + value
                        + ", expected "
                        + next);
                return;
              }
              operations.addAndGet(2);
            }
          } catch (Exception e) {
            errors.add(key + ": " + e);
          }
        });
  }

  /**
   * Transfers a shard's leadership to the replica after its current leader and returns a
   * description of the transfer.
   */
  private static String transfer(NodesInProcess nodes, int round) {
    RunningNode any = nodes.node("n1");
    List<Shard> shards = any.views().get().shards();
    Shard shard = shards.get(round % shards.size());
    RunningNode old =
        await("a leader of " + shard.number()).until(() -> leader(nodes, shard), Objects::nonNull);
    int index = shard.replicas().indexOf(id(old));
    NodeId target = shard.replicas().get((index + 1) % shard.replicas().size());
    await("shard " + shard.number() + " led by " + target.brief())
        .ignoreExceptions()
        .until(() -> {
          RunningNode now = leader(nodes, shard);
          if (now != null && !id(now).equals(target)) {
            member(now).raft().transferLeadership(shard.group(), target).join();
          }
          RunningNode then = leader(nodes, shard);
          return then != null && id(then).equals(target);
        });
    return "transfer "
        + round
        + " of shard "
        + shard.number()
        + " from "
        + id(old).brief()
        + " to "
        + target.brief();
  }

  private static NodeId id(RunningNode node) {
    return new NodeId(node.self().getId());
  }

  private static ClusterMember member(RunningNode node) {
    return Objects.requireNonNull(node.member());
  }

  private static @Nullable RunningNode leader(NodesInProcess nodes, Shard shard) {
    for (String name : nodes.names()) {
      ShardLog log = member(nodes.node(name)).raft().log(shard.group());
      if (log != null && log.isLeaderReady()) {
        return nodes.node(name);
      }
    }
    return null;
  }
}
