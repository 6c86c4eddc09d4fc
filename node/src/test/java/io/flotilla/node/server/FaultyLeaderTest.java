package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.HungJournal;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node that sends heartbeats but cannot serve yields its shard and the metadata group. */
@Tag("cluster")
final class FaultyLeaderTest {
  @TempDir Path directory;

  private NodesInProcess nodes;
  private NodeFirewall firewall;
  private ManagedChannel channel;
  private String faulty;
  private List<String> others;

  @BeforeEach
  void startWithOneNodeLeadingBothGroups() throws InterruptedException {
    nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "1")
            .with("write.deadline-millis", "600000");
    firewall = new NodeFirewall(nodes);
    nodes.startAll();
    channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n1", "admin"))
            .usePlaintext()
            .build();
    NodeId preferred = nodes.node("n1").views().get().shards().getFirst().preferredLeader();
    faulty =
        nodes.names().stream()
            .filter(n -> raft(n).self().equals(preferred))
            .findAny()
            .orElseThrow();
    others = nodes.names().stream().filter(n -> !n.equals(faulty)).toList();
    moveLeadershipsToFaultyNode();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    firewall.heal();
    nodes.close();
    firewall.close();
    assertThat(nodes.halted()).isNull();
  }

  @Test
  @SuppressWarnings("try") // the journal hangs for the duration of the block
  void leaderWithHungLogYieldsAndReleasesItsWriters() throws Exception {
    assertThat(raft(faulty).startJournal().join()).isTrue();
    for (int i = 0; i < 3; i++) { // The first writes link the segment to the journal.
      assertThat(awaitReplyOfAny(nodes.names(), "SET k 1")).isEqualTo("OK");
    }
    try (HungJournal hung = new HungJournal(raft(faulty))) {
      // A stalled host may have moved the leadership already.
      assertThat(call(faulty, "SET other 1"))
          .containsAnyOf("TIMEOUT outcome unknown", "MOVED", "CLUSTERDOWN");
      assertThat(awaitReplyOfAny(others, "GET k")).isEqualTo("\"1\"");
      assertThat(awaitReplyOfAny(others, "SET k 2")).isEqualTo("OK");
      awaitYielded("has a stalled disk: a write has been waiting for ", "stalled_disk");
    }
  }

  @Test
  void leaderYieldsWhileThePeerPortIsBlockedInEitherDirection() {
    others.forEach(other -> firewall.rejectPeerConnections(faulty, other));
    assertThat(awaitReplyOfAny(others, "GET k")).isEqualTo("nil");
    awaitYielded("is cut off: it cannot reach the peer port of other nodes", "cut_off");

    firewall.heal();
    moveLeadershipsToFaultyNode();

    others.forEach(other -> firewall.rejectPeerConnections(other, faulty));
    awaitYielded("is cut off: other nodes cannot reach its peer port", "cut_off");
    assertThat(awaitReplyOfAny(others, "SET k 1")).isEqualTo("OK");
  }

  @Test
  @Tag("soak")
  void leaderYieldsWhileItsClientPortIsBlocked() {
    await().until(() -> others.stream().allMatch(n -> firewall.clientPortProbes(n, faulty) > 1));
    assertThat(call(faulty, "INFO stats")).containsPattern("total_connections_received:1\\D");

    firewall.rejectClientConnections(faulty);
    awaitYielded("is cut off: other nodes cannot reach its client port", "cut_off");

    firewall.heal();
    moveLeadershipsToFaultyNode();
  }

  @Test
  @Tag("soak")
  void leaderWithOneBrokenLinkYieldsToTheNodeThatAllReach() {
    firewall.rejectPeerConnections(others.getFirst(), faulty);
    awaitYielded("has a broken link", "broken_link");
    await().until(() -> ledBy(others.getLast()).size() == 2);
  }

  @Test
  void restartedNodeIsNotReadyAndGetsNoLeadershipWhileItsNameMayBeStale() throws Exception {
    await().until(() -> others.stream().allMatch(n -> nodes.node(n).notReadyReason().isEmpty()));
    nodes.stop(faulty);
    nodes.with("advertise.dns-ttl-seconds", "3600").start(List.of(faulty), nodes.names());

    String reason = "is waiting for DNS caches to learn its address";
    await().until(() -> problems().contains("node " + faulty + " is not ready: " + reason));
    GroupId shard = nodes.node(faulty).views().get().shards().getFirst().group();
    await()
        .ignoreException(NoSuchElementException.class)
        .untilAsserted(() -> {
          String leader =
              others.stream().filter(n -> ledBy(n).contains(shard)).findAny().orElseThrow();
          assertThatThrownBy(
                  () -> raft(leader).transferLeadership(shard, raft(faulty).self()).join())
              .hasMessageContaining(reason);
        });

    // When all nodes start, none is better than another.
    nodes.names().forEach(nodes::stop);
    nodes.startAll();
    await()
        .until(
            () -> nodes.names().stream().anyMatch(n -> nodes.node(n).notReadyReason().isEmpty()));
  }

  private void awaitYielded(String problem, String cause) {
    await()
        .untilAsserted(() -> {
          assertThat(others.stream().flatMap(other -> ledBy(other).stream())).hasSize(2);
          assertThat(problems())
              .anyMatch(each -> each.startsWith("node " + faulty + " " + problem));
          assertThat(get(others.getFirst(), "/console/state"))
              .contains("node " + faulty + " " + problem);
          assertThat(get(faulty, "/metrics"))
              .containsPattern("flotilla_node_fault\\{cause=\"" + cause + "\".* 1");
        });
  }

  private void moveLeadershipsToFaultyNode() {
    await()
        .ignoreException(CompletionException.class)
        .until(() -> {
          for (String other : others) {
            ledBy(other)
                .forEach(
                    group -> raft(other).transferLeadership(group, raft(faulty).self()).join());
          }
          return problems().isEmpty() && ledBy(faulty).size() == 2;
        });
  }

  private RaftHost raft(String node) {
    return Objects.requireNonNull(nodes.node(node).member()).raft();
  }

  private List<GroupId> ledBy(String node) {
    return raft(node).groups().stream()
        .filter(group -> Objects.requireNonNull(raft(node).log(group)).isLeaderReady())
        .toList();
  }

  private List<String> problems() {
    return AdminGrpc.newBlockingStub(channel)
        .withWaitForReady()
        .withDeadlineAfter(TestTimeouts.WAIT)
        .status(StatusRequest.getDefaultInstance())
        .getProblemsList();
  }

  private String get(String node, String path) throws IOException {
    try (InputStream in =
        URI.create("http://127.0.0.1:" + nodes.port(node, "http") + path).toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private String awaitReplyOfAny(List<String> names, String command) {
    return await()
        .until(
            () ->
                names.stream()
                    .map(node -> call(node, command))
                    .filter(reply -> !reply.startsWith("(error)"))
                    .findFirst(),
            Optional::isPresent)
        .orElseThrow();
  }

  private String call(String node, String command) {
    try (RespClient client = new RespClient(nodes.port(node, "client"))) {
      return client.call(command);
    }
  }
}
