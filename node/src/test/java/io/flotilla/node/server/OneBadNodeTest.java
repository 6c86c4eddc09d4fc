package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.node.raft.Firewall;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The status names a node that is cut off or short of disk space, and leadership avoids it. */
@Tag("cluster")
final class OneBadNodeTest {
  @TempDir Path directory;

  private NodesInProcess nodes;
  private ManagedChannel channel;

  @BeforeEach
  void startNodes() throws InterruptedException {
    nodes = new NodesInProcess(directory, 3).with("cluster.shards", "1").withLongDeadlines();
    nodes.startAll();
    channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n1", "admin"))
            .usePlaintext()
            .build();
    awaitHealthy();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  private AdminGrpc.AdminBlockingStub admin() {
    return AdminGrpc.newBlockingStub(channel)
        .withWaitForReady()
        .withDeadlineAfter(TestTimeouts.WAIT);
  }

  private ClusterStatus status() {
    return admin().status(StatusRequest.getDefaultInstance());
  }

  private void awaitHealthy() {
    await().untilAsserted(() -> assertThat(status().getProblemsList()).isEmpty());
  }

  private String awaitLeader() {
    return await()
        .until(() -> status().getShards(0).getGroup().getLeaderName(), name -> !name.isEmpty());
  }

  private void transferTo(String node) {
    var unused =
        admin()
            .transferLeader(
                TransferLeaderRequest.newBuilder().setShard("0").setToNode(node).build());
  }

  private NodeId id(String node) {
    return new NodeId(nodes.node(node).self().getId());
  }

  private String call(String node, String command) throws IOException {
    try (RespClient client = new RespClient(nodes.port(node, "client"))) {
      return client.call(command);
    }
  }

  @Test
  void replicaWithoutRaftTrafficDegradesTheStatusInTheWordsOfItsReadiness() {
    try (Firewall firewall = new Firewall()) {
      firewall.isolate(id("n3"), List.of(id("n1"), id("n2")));
      await()
          .untilAsserted(() -> {
            assertThat(nodes.node("n3").notReadyReason()).startsWith("no leader for shard 0");
            ClusterStatus status = status();
            assertThat(status.getHealth()).isEqualTo(Health.HEALTH_DEGRADED);
            assertThat(status.getShards(0).getHealth()).isEqualTo(Health.HEALTH_DEGRADED);
            assertThat(status.getProblemsList())
                .anyMatch(
                    problem -> problem.startsWith("node n3 is not ready: no leader for shard 0"))
                .anyMatch(problem ->
                    problem.endsWith("cannot reach node n3: no response to Raft requests"))
                .contains("shard 0 has 2 of 3 replicas");
          });
      assertThatThrownBy(() -> transferTo("n3"))
          .hasMessageContaining("does not respond to the leader");

      String leader = awaitLeader();
      assertThat(nodes.node(leader).drain(false)).isPositive();
      assertThat(awaitLeader()).isNotIn(leader, "n3");
      firewall.heal();
      awaitHealthy();
    }
  }

  @Test
  void writesAreRejectedOnlyIfNoReplicaHasDiskSpace() throws Exception {
    FileStore store = Files.getFileStore(directory);
    double used = 1 - (double) store.getUnallocatedSpace() / store.getTotalSpace();
    assumeTrue(used > 0.02, "the test lowers the threshold below the real usage of the disk");
    nodes.with("disk.refuse-writes-percent", "1").with("disk.give-up-leadership-percent", "100");
    restart("n2");
    restart("n3");
    await().until(this::awaitLeader, "n1"::equals);
    assertThat(call("n1", "SET k 1")).isEqualTo("OK");
    await()
        .untilAsserted(() ->
            assertThat(status().getProblemsList())
                .hasSize(2)
                .allMatch(problem -> problem.contains("is low on disk space")));
    assertThatThrownBy(() -> transferTo("n2")).hasMessageContaining("is low on disk space");

    restart("n1");
    await()
        .untilAsserted(() ->
            assertThat(call(awaitLeader(), "SET k 2"))
                .contains("MISCONF")
                .contains("no replica with space"));
    await().untilAsserted(() -> assertThat(call(awaitLeader(), "DEL k")).isIn("1", "0"));
    assertThat(status().getProblemsList())
        .anyMatch(problem -> problem.contains("rejects writes: the disk"));

    // The leader gives way by itself as soon as another replica has space.
    String spacious = awaitLeader().equals("n2") ? "n3" : "n2";
    nodes.with("disk.refuse-writes-percent", "100");
    restart(spacious);
    await().until(this::awaitLeader, spacious::equals);
    await().until(() -> call(spacious, "SET k 3"), "OK"::equals);
  }

  @Test
  void restartingNodeRedirectsClientsBeforeItKnowsTheCluster() throws Exception {
    try (Firewall firewall = new Firewall()) {
      // Without Raft traffic, n3 never learns that its metadata log is committed.
      firewall.isolate(id("n3"), List.of(id("n1"), id("n2")));
      nodes.stop("n3");
      Future<RunningNode> starting = nodes.startAsync("n3", nodes.names());
      await().ignoreExceptions().until(() -> call("n3", "PING"), "PONG"::equals);
      assertThat(call("n3", "SET k 1"))
          .contains("MOVED 7629 ")
          .doesNotContain(":" + nodes.port("n3", "client"));
      firewall.heal();
      starting.get().close();
    }
  }

  private void restart(String node) throws InterruptedException {
    nodes.stop(node);
    nodes.start(List.of(node), nodes.names());
    await().until(() -> nodes.node(node).notReadyReason(), String::isEmpty);
  }
}
