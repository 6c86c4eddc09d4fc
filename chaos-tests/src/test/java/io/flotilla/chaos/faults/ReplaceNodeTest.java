package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.ledger.LoadGenerator;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.ChildNode;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.launch.Processes;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A node that lost its disk is rebuilt under a new ID with the commands in docs/operations, while
 * clients write and even if nodes are killed midway.
 */
@Tag("cluster")
final class ReplaceNodeTest {
  private static final int NODES = 3;
  private static final int DEGRADED = 7;
  private static final int RETIRED = 77;

  @Test
  void nodeIsReplacedWithNewIdAtSameAndDifferentAddress() throws Exception {
    long seed = TestSeed.get();
    try (ProcessCluster cluster =
            ProcessCluster.start(NODES, "--set", "snapshot.every-entries=300");
        LoadGenerator generator = LoadGenerator.start(cluster.clients(), seed)) {
      cluster.run(() -> {
        generator.awaitProgress(TestTimeouts.WAIT);
        sameAddress(cluster, generator);
        interrupted(cluster, generator);
        anotherAddress(cluster, generator);
      });
    }
  }

  private static void sameAddress(ProcessCluster cluster, LoadGenerator generator)
      throws Exception {
    int lost = cluster.leaderOf(1);
    String oldId = cluster.identity(lost).getNodeId();
    step("SIGKILL of " + ProcessCluster.nameOf(lost) + ", its disk is lost", generator);
    cluster.kill(lost);
    cluster.wipe(lost);

    Launcher.Result up = cluster.flotilla("up", "--timeout", "90s");
    assertThat(up.exitCode()).as("flotilla up: %s", up.output()).isEqualTo(DEGRADED);
    assertThat(up.output()).contains("flotilla node replace " + ProcessCluster.nameOf(lost));
    assertThat(cluster.identity(lost).getPhase()).isEqualTo(NodePhase.NODE_PHASE_UNFORMED);
    assertThat(cluster.directoryOf(lost).resolve("data/raft"))
        .as("an empty node creates no groups")
        .doesNotExist();
    String newId = cluster.identity(lost).getNodeId();
    assertThat(newId).isNotEqualTo(oldId);

    assertDone(cluster.flotilla("node", "replace", ProcessCluster.nameOf(lost)), oldId);
    assertReplaced(cluster, generator, oldId, newId);
    // Repeating the command is a no-op.
    assertDone(cluster.flotilla("node", "replace", ProcessCluster.nameOf(lost)), oldId);

    int other = (lost + 1) % NODES;
    step("SIGKILL of " + ProcessCluster.nameOf(other) + ": the new one has to serve", generator);
    cluster.kill(other);
    generator.awaitProgress(TestTimeouts.WAIT);
    cluster.up();
    cluster.awaitHealthy();
  }

  /** Kills the metadata leader during the replacement, then repeats the command. */
  private static void interrupted(ProcessCluster cluster, LoadGenerator generator)
      throws Exception {
    int lost = (metadataLeader(cluster) + 1) % NODES;
    String oldId = cluster.identity(lost).getNodeId();
    cluster.kill(lost);
    cluster.wipe(lost);
    assertThat(cluster.flotilla("up", "--timeout", "90s").exitCode()).isEqualTo(DEGRADED);
    int leader = metadataLeader(cluster);
    step(
        ProcessCluster.nameOf(lost)
            + " is replaced, and SIGKILL of "
            + ProcessCluster.nameOf(leader)
            + ", the metadata leader, midway",
        generator);
    Path output = cluster.directory().resolve("replace.out");
    Process replace =
        Launcher.start(
            cluster.directory(), output, Map.of(), "node", "replace", ProcessCluster.nameOf(lost));
    try {
      Awaitility.await("the new node has been adopted")
          .pollInterval(Duration.ofMillis(20))
          .until(() -> !replace.isAlive() || Files.readString(output).contains("adopted"));
      cluster.kill(leader);
      // Shards that have not moved yet have one replica of three left, so they need the killed
      // node.
      cluster.flotilla("up", "--timeout", "90s");
      assertThat(replace.waitFor(TestTimeouts.WAIT.toSeconds() * 2, TimeUnit.SECONDS)).isTrue();
    } finally {
      replace.destroyForcibly();
    }
    System.out.println("Replacement, interrupted: " + Files.readString(output));
    assertDone(cluster.flotilla("node", "replace", ProcessCluster.nameOf(lost)), oldId);
    assertReplaced(cluster, generator, oldId, cluster.identity(lost).getNodeId());
  }

  /** Replaces a live node with one at another address. The old node detects that and exits. */
  private static void anotherAddress(ProcessCluster cluster, LoadGenerator generator)
      throws Exception {
    int old = 2;
    String oldId = cluster.identity(old).getNodeId();
    ChildNode fresh = cluster.newSpare();
    fresh.start(Map.of());
    try {
      ProcessHandle replaced = cluster.process(old);
      String with = "127.0.0.1:" + cluster.adminPort(NODES);
      Awaitility.await("n4 listens")
          .until(() -> cluster.flotilla("node", "show", "--endpoint", with).exitCode() == 0);
      step("live node n3 is replaced by n4", generator);
      assertDone(cluster.flotilla("node", "replace", "n3", "--with", with), oldId);
      Awaitility.await("the replaced node exits").until(() -> !Processes.isRunning(replaced));
      assertThat(cluster.log(old)).contains("its id is retired permanently");
      generator.awaitProgress(TestTimeouts.WAIT);

      Launcher.Result again =
          Launcher.run(
              cluster.directory(),
              "node",
              "--config",
              cluster.directoryOf(old).resolve("node.yaml").toString());
      assertThat(again.exitCode()).as(again.output()).isEqualTo(RETIRED);
      cluster.awaitHealthy();
      Awaitility.await("n1 has applied the replacement")
          .untilAsserted(() -> assertThat(clusterNodes(cluster.client(0))).doesNotContain(oldId));
      generator.stop();
      assertThat(generator.violations()).as(generator.summary()).isEmpty();
      cluster.assertReplicasAgree();
    } finally {
      fresh.kill();
    }
  }

  private static int metadataLeader(ProcessCluster cluster) {
    return Awaitility.await("the metadata group has a leader")
        .until(
            () -> {
              String name = cluster.status().getMetadata().getLeaderName();
              return name.isEmpty() ? -1 : Integer.parseInt(name.substring(1)) - 1;
            },
            leader -> leader >= 0);
  }

  private static void assertDone(Launcher.Result replace, String oldId) {
    assertThat(replace.exitCode()).as("flotilla node replace: %s", replace.output()).isZero();
    assertThat(replace.output()).contains("done: node id " + oldId + " is permanently retired");
  }

  private static void assertReplaced(
      ProcessCluster cluster, LoadGenerator generator, String oldId, String newId) {
    generator.awaitProgress(TestTimeouts.WAIT);
    ClusterStatus status = cluster.awaitHealthy();
    assertThat(status.getNodesList())
        .extracting(NodeStatus::getNodeId)
        .hasSize(NODES)
        .contains(newId)
        .doesNotContain(oldId);
    assertThat(status.getShardsList())
        .allSatisfy(shard ->
            assertThat(shard.getGroup().getReplicasList())
                .hasSize(NODES)
                .allMatch(r -> r.getVoter() && r.getReachable()));
    for (InetSocketAddress client : cluster.clients()) {
      Awaitility.await("the node has applied the replacement")
          .untilAsserted(
              () -> assertThat(clusterNodes(client)).contains(newId).doesNotContain(oldId));
    }
    cluster.assertReplicasAgree();
  }

  private static String clusterNodes(InetSocketAddress client) throws IOException {
    try (RespConnection connection =
        RespConnection.open(client.getHostString(), client.getPort(), TestTimeouts.WAIT)) {
      return connection.call("CLUSTER", "NODES") instanceof RespValue.Bulk text
          ? text.toString()
          : "";
    }
  }

  private static void step(String description, LoadGenerator generator) {
    System.out.println("Replacement: " + description + "; so far " + generator.summary());
  }
}
