package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.session.RespClient;
import io.flotilla.statemachine.ids.NodeId;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.RedisSentinelClient;

/**
 * Jedis and Lettuce find a cluster through its Sentinel ports and follow the named master. How soon
 * a master is replaced is tested with a simulated clock, in {@code MasterMonitorTest}.
 */
@Tag("cluster")
final class SentinelClientsTest {
  private static final String HOST = "127.0.0.1";
  private static final String NAME = "mymaster";

  @TempDir Path directory;

  @Test
  void clientsKeepConnectionsAtATransferAndFollowANewMaster() throws Exception {
    try (NodesInProcess nodes =
            new NodesInProcess(directory, 3)
                .withPlainPorts()
                .with("cluster.shards", "1")
                .with("stop.drain-millis", "0");
        NodeFirewall firewall = new NodeFirewall(nodes)) {
      nodes.startAll();
      String first = awaitMaster(nodes, nodes.names());
      RedisURI.Builder uri =
          RedisURI.builder().withSentinelMasterId(NAME).withTimeout(Duration.ofSeconds(2));
      nodes.names().forEach(name -> uri.withSentinel(HOST, nodes.port(name, "sentinel")));
      try (RedisSentinelClient jedis = jedis(nodes);
          RedisClient client = RedisClient.create(uri.build());
          StatefulRedisConnection<String, String> lettuce = client.connect()) {
        awaitWrites(jedis, lettuce, "start");
        assertReplicasServeReads(nodes);

        Object jedisId = jedis.executeCommand(new CommandArguments(Command.CLIENT).add("ID"));
        long lettuceId = lettuce.sync().clientId();
        transferLeadership(nodes);
        assertThat(jedis.incr("count")).isEqualTo(1);
        assertThat(lettuce.sync().incr("count")).isEqualTo(2);
        assertThat(jedis.executeCommand(new CommandArguments(Command.CLIENT).add("ID")))
            .isEqualTo(jedisId);
        assertThat(lettuce.sync().clientId()).isEqualTo(lettuceId);
        assertThat(awaitMaster(nodes, nodes.names())).isEqualTo(first);

        try (Jedis sentinel = new Jedis(HOST, nodes.port("n3", "sentinel"))) {
          await().ignoreExceptions().until(() -> sentinel.sentinelFailover(NAME).equals("OK"));
        }
        await().until(() -> jedis.getCurrentMaster().getPort() != nodes.port(first, "plain"));
        String second = awaitMaster(nodes, nodes.names());

        // An isolated node cannot hand anything over, so its stop is a crash to the others.
        firewall.isolate(second);
        List<String> others = nodes.names().stream().filter(name -> !name.equals(second)).toList();
        await().until(() -> !awaitMaster(nodes, others).equals(second));
        await("the isolated Sentinel closes").until(() -> !isOpen(nodes.port(second, "sentinel")));
        awaitWrites(jedis, lettuce, "isolated");
        firewall.heal();
        awaitMaster(nodes, nodes.names());

        firewall.isolate(first); // Lettuce is still connected to it.
        nodes.stop(first);
        awaitWrites(jedis, lettuce, "crashed");
        assertThat(lettuce.sync().get("count")).isEqualTo("2");
      }
      assertThat(nodes.halted()).isNull();
    }
  }

  @Test
  void nodeWhosePlainPortStaysClosedIsNotNamed() throws Exception {
    try (NodesInProcess nodes =
            new NodesInProcess(directory, 3)
                .withPlainPorts()
                .with("cluster.shards", "1")
                .with("stop.drain-millis", "0");
        NodeFirewall firewall = new NodeFirewall(nodes)) {
      nodes.startAll();
      firewall.isolate("n1");
      firewall.isolate("n2");
      try (ServerSocket first = occupyOnceClosed(nodes.port("n1", "plain"));
          ServerSocket second = occupyOnceClosed(nodes.port("n2", "plain"))) {
        firewall.heal();

        Set<Integer> taken = Set.of(first.getLocalPort(), second.getLocalPort());
        await()
            .until(() -> !taken.contains(nodes.port(awaitMaster(nodes, nodes.names()), "plain")));
        try (RespClient sentinel = new RespClient(nodes.port("n3", "sentinel"))) {
          await().until(() -> sentinel.call("SENTINEL FAILOVER " + NAME).contains("NOGOODSLAVE"));
        }
      }
    }
  }

  /** ioredis and other libraries disconnect from a replica that reports another role. */
  private static void assertReplicasServeReads(NodesInProcess nodes) {
    try (Jedis sentinel = new Jedis(HOST, nodes.port("n1", "sentinel"))) {
      await()
          .ignoreExceptions()
          .untilAsserted(() ->
              assertThat(sentinel.sentinelReplicas(NAME))
                  .hasSize(2)
                  .allSatisfy(listed -> {
                    try (Jedis replica = new Jedis(HOST, Integer.parseInt(listed.get("port")))) {
                      assertThat(replica.info("replication"))
                          .contains(
                              "role:slave",
                              "master_link_status:up",
                              "master_port:" + listed.get("master-port"));
                      assertThat(replica.role()).startsWith("slave");
                      assertThat(replica.get("jedis")).isEqualTo("start");
                    }
                  }));
    }
  }

  private static ServerSocket occupyOnceClosed(int port) {
    return await("the port closes")
        .ignoreExceptions()
        .until(
            () -> new ServerSocket(port, 1, InetAddress.getLoopbackAddress()),
            ServerSocket::isBound);
  }

  private static RedisSentinelClient jedis(NodesInProcess nodes) {
    return RedisSentinelClient.builder()
        .masterName(NAME)
        .sentinels(
            nodes.names().stream()
                .map(name -> new HostAndPort(HOST, nodes.port(name, "sentinel")))
                .collect(Collectors.toSet()))
        .clientConfig(DefaultJedisClientConfig.builder().socketTimeoutMillis(10_000).build())
        .build();
  }

  private static void awaitWrites(
      RedisSentinelClient jedis, StatefulRedisConnection<String, String> lettuce, String value) {
    await("Jedis writes").ignoreExceptions().until(() -> jedis.set("jedis", value).equals("OK"));
    await("Lettuce writes")
        .ignoreExceptions()
        .until(() -> lettuce.sync().set("lettuce", value).equals("OK"));
  }

  /** Waits until the Sentinels of these nodes name the same node, and returns it. */
  private static String awaitMaster(NodesInProcess nodes, List<String> sentinels) {
    Set<Integer> ports =
        await("the Sentinels agree")
            .ignoreExceptions()
            .until(
                () ->
                    sentinels.stream()
                        .map(name -> masterPort(nodes.port(name, "sentinel")))
                        .collect(Collectors.toSet()),
                named -> named.size() == 1);
    return nodes.names().stream()
        .filter(name -> ports.contains(nodes.port(name, "plain")))
        .findAny()
        .orElseThrow();
  }

  private static int masterPort(int sentinelPort) {
    try (Jedis sentinel = new Jedis(HOST, sentinelPort)) {
      return Integer.parseInt(sentinel.sentinelGetMasterAddrByName(NAME).get(1));
    }
  }

  private static boolean isOpen(int port) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return socket.isConnected();
    } catch (IOException refused) {
      return false;
    }
  }

  private static void transferLeadership(NodesInProcess nodes) {
    ClusterView.Shard shard = nodes.node("n1").views().get().shards().getFirst();
    await("a leadership transfer")
        .ignoreExceptions()
        .until(() -> {
          for (String name : nodes.names()) {
            RaftHost raft = Objects.requireNonNull(nodes.node(name).member()).raft();
            if (Objects.requireNonNull(raft.log(shard.group())).isLeaderReady()) {
              NodeId target =
                  shard.replicas().stream()
                      .filter(node -> !node.equals(raft.self()))
                      .findFirst()
                      .orElseThrow();
              ReplicaRegistry.awaitChange(
                  raft.transferLeadership(shard.group(), target),
                  ClusterMember.LEADERSHIP_TRANSFER_TIMEOUT);
              return true;
            }
          }
          return false;
        });
  }
}
