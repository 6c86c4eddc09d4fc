package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.testing.TestTimeouts;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * End-to-end eviction test: three shards share each node's maxmemory, a leader stops, and
 * subscribers are notified.
 */
@Tag("cluster")
final class ClusterEvictionTest {
  private static final long MAX_BYTES = 2 << 20;
  private static final String VALUE = "x".repeat(4000);
  private static final int PIPELINE = 60;

  private int keys;

  @Test
  void evictionKeepsClusterWithinMaxmemory(@TempDir Path directory) throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3)) {
      nodes.startAll();
      configure(
          nodes, "maxmemory-policy allkeys-lru notify-keyspace-events Ee maxmemory " + MAX_BYTES);
      overfill(nodes);
      nodes.stop("n3");
      overfill(nodes);
      await().until(() -> used(nodes, "n1") == used(nodes, "n2"));

      configure(nodes, "maxmemory-policy volatile-lru");
      await()
          .until(() ->
              write(nodes).stream()
                  .allMatch(reply -> reply.contains("OOM") || reply.contains("MOVED")));

      // A leader change invalidates the whole client cache, so retry until the invalidation names
      // the key.
      await()
          .atMost(TestTimeouts.WAIT.multipliedBy(2))
          .ignoreExceptions()
          .untilAsserted(() -> assertEvictionIsNotified(nodes));
      assertThat(nodes.halted()).isNull();
    }
  }

  @Test
  void movingADatabaseEvictsNothing(@TempDir Path directory) throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3).withPlainPorts().withLongDeadlines()) {
      nodes.with("cluster.shards", "2").startAll();
      configure(nodes, "maxmemory-policy allkeys-lru maxmemory 5mb");
      try (RespClient client =
          await()
              .ignoreExceptions()
              .until(() -> new RespClient(nodes.port("n1", "plain")), Objects::nonNull)) {
        fillDatabase(client, 1, 200);
        fillDatabase(client, 2, 700);

        moveAnchorOfDatabaseTwo(nodes);

        client.expect("SET afterwards 1", "OK").expect("DBSIZE", "701");
        client.expect("SELECT 1", "OK").expect("DBSIZE", "200");
      }
    }
  }

  private static void fillDatabase(RespClient client, int database, int count) {
    client.expect("SELECT " + database, "OK");
    client.pipeline(
        IntStream.range(0, count).mapToObj(i -> "SET k" + i + " " + VALUE).toArray(String[]::new));
    IntStream.range(0, count).forEach(i -> client.expectNext("OK"));
  }

  private static void moveAnchorOfDatabaseTwo(NodesInProcess nodes) {
    ManagedChannel channel =
        Grpc.newChannelBuilderForAddress(
                "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
            .build();
    try {
      AdminGrpc.AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);
      MoveSlotsRequest.Builder move = MoveSlotsRequest.newBuilder().setToShard("1");
      move.addSlotsBuilder().setFirst(4096).setLast(4096);
      var unused = admin.moveSlots(move.build());
      await()
          .until(() ->
              admin
                      .listOperations(ListOperationsRequest.getDefaultInstance())
                      .getOperations(0)
                      .getState()
                  == OperationState.OPERATION_STATE_DONE);
    } finally {
      channel.shutdownNow();
    }
  }

  private static void configure(NodesInProcess nodes, String settings) {
    try (RespClient admin = new RespClient(nodes.port("n1", "client"))) {
      await().until(() -> admin.call("CONFIG SET " + settings).equals("OK"));
    }
  }

  private static long used(NodesInProcess nodes, String name) {
    return nodes.node(name).dataLimit().usedBytes();
  }

  private static List<String> running(NodesInProcess nodes) {
    return nodes.names().stream().filter(nodes::runs).toList();
  }

  /** Writes twice as much as fits in maxmemory. */
  private void overfill(NodesInProcess nodes) {
    List<String> replies = new ArrayList<>();
    await()
        .pollInterval(Duration.ofMillis(1))
        .until(() -> {
          replies.addAll(write(nodes));
          return replies.stream().filter("OK"::equals).count() * VALUE.length() > 2 * MAX_BYTES;
        });
    assertThat(replies).noneMatch(reply -> reply.contains("OOM"));
    for (String name : running(nodes)) {
      await()
          .untilAsserted(
              () -> assertThat(used(nodes, name)).isBetween(MAX_BYTES * 3 / 4, MAX_BYTES));
    }
  }

  /** Sends some new keys to every node and returns the replies. */
  private List<String> write(NodesInProcess nodes) {
    String[] lines =
        IntStream.range(keys, keys + PIPELINE)
            .mapToObj(i -> "SET k" + i + " " + VALUE)
            .toArray(String[]::new);
    keys += PIPELINE;
    List<String> replies = new ArrayList<>();
    for (String name : running(nodes)) {
      try (RespClient client = new RespClient(nodes.port(name, "client"))) {
        client.pipeline(lines);
        for (int i = 0; i < PIPELINE; i++) {
          replies.add(client.reply());
        }
      }
    }
    return replies;
  }

  private void assertEvictionIsNotified(NodesInProcess nodes) {
    configure(nodes, "maxmemory 0");
    String key = "k" + keys++;
    int port = nodes.port(running(nodes).get(keys % 2), "client");
    try (RespClient reader = new RespClient(port);
        RespClient subscriber = new RespClient(port)) {
      reader.expect("SET " + key + " v EX 1000", "OK").call("HELLO 3");
      reader.expect("CLIENT TRACKING ON NOLOOP", "OK").expect("GET " + key, "\"v\"");
      subscriber.call("SUBSCRIBE __keyevent@0__:evicted");
      configure(nodes, "maxmemory 1");
      assertThat(reader.reply()).contains("invalidate", key);
      assertThat(subscriber.reply()).contains("message", key);
      assertThat(reader.call("INFO stats")).containsPattern("evicted_keys:[1-9]");
    }
  }
}
