package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consistency.ConsistencyCheckStats;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests replica divergence on full nodes: the diverged replica is detected, its node stops and
 * stays stopped, and the others keep serving. A false positive would stop healthy nodes.
 */
@Tag("cluster")
final class DivergedReplicaTest {

  @TempDir Path directory;
  private NodesInProcess nodes;
  private GroupId group;

  @BeforeEach
  void start() throws Exception {
    nodes = new NodesInProcess(directory, 3).with("cluster.shards", "1");
    nodes.startAll();
    group = shard().group();
    write("before");
  }

  @AfterEach
  void stop() {
    assertThat(nodes.halted()).isNull();
    nodes.close();
  }

  private Shard shard() {
    return nodes.node(nodes.names().getFirst()).views().get().shards().getFirst();
  }

  private ShardLog log(String node) {
    return Objects.requireNonNull(member(nodes.node(node)).raft().log(group));
  }

  private String leader() {
    return await("a leader")
        .until(
            () ->
                nodes.names().stream()
                    .filter(n -> nodes.runs(n) && log(n).isLeaderReady())
                    .findFirst()
                    .orElse(null),
            Objects::nonNull);
  }

  private void write(String key) {
    await("a write")
        .ignoreExceptions() // Leaders move while nodes stop and start.
        .until(() -> {
          try (RespClient client = new RespClient(nodes.port(leader(), "client"))) {
            return client.call("SET " + key + " 1").equals("OK");
          }
        });
  }

  private static ClusterMember member(RunningNode node) {
    return Objects.requireNonNull(node.member());
  }

  private String preferred() {
    NodeId id = await().until(() -> shard().preferredLeader(), Objects::nonNull);
    return nodes.names().stream()
        .filter(n -> nodes.node(n).self().getId().equals(id.hex()))
        .findFirst()
        .orElseThrow();
  }

  /** Proposes a batch entry that no client waits for. */
  private LogPosition writeWithoutClient() throws Exception {
    RunningNode leaderNode = nodes.node(leader());
    ShardReplica replica = Objects.requireNonNull(member(leaderNode).shards().shard(group));
    byte[][] set = {Ascii.bytes("SET"), Ascii.bytes("silently"), Ascii.bytes("lost")};
    BatchId unownedId = new BatchId(new NodeId(leaderNode.self().getId()), 1, 1);
    return replica
        .propose(timestamp ->
            new LogEntry.Batch(unownedId, timestamp, List.of(new BatchItem.Single(set))))
        .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
  }

  /** Runs consistency checks on the current leader until the condition holds. */
  private void checkUntil(String description, BooleanSupplier done) {
    await(description)
        .until(() -> {
          nodes.node(leader()).detector().checkAll();
          return done.getAsBoolean();
        });
  }

  private long sum(ToLongFunction<ConsistencyCheckStats> counter) {
    return nodes.names().stream()
        .filter(nodes::runs)
        .mapToLong(n -> counter.applyAsLong(nodes.node(n).detector().counts(group)))
        .sum();
  }

  private String metrics(String node) throws IOException {
    URI page = URI.create("http://127.0.0.1:" + nodes.port(node, "http") + "/metrics");
    try (InputStream in = page.toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private boolean isMarkedDiverged(String node) {
    return Files.exists(nodes.directory(node).resolve("node.distrust"));
  }

  /**
   * Makes one replica skip an entry that the others apply: writes the entry while the node is down,
   * then restarts the node with that entry configured as poisoned.
   */
  private RunningNode diverge(String victim) throws Exception {
    nodes.stop(victim);
    LogPosition at =
        await("an entry")
            .ignoreExceptions() // Leaders move while nodes stop and start.
            .until(this::writeWithoutClient, Objects::nonNull);
    nodes.with("raft.skip-entries", "[\"" + group + "/" + at.term() + "/" + at.index() + "\"]");
    nodes.start(List.of(victim), nodes.names());
    RunningNode diverged = nodes.node(victim);
    await("links")
        .until(() ->
            nodes.names().stream()
                .allMatch(n -> diverged.peers().isAlive(new NodeId(nodes.node(n).self().getId()))));
    await("the entry is skipped").until(() -> log(victim).lastApplied().index() >= at.index());
    return diverged;
  }

  /**
   * Uses the admin API, like an operator, so that the balancer does not move the leadership back.
   */
  private void makeLeader(String node) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port(node, "admin"))
            .usePlaintext()
            .build();
    try {
      await("node " + node + " leads")
          .ignoreExceptions() // The request fails while there is no leader.
          .until(() -> {
            TransferLeaderResponse unused =
                AdminGrpc.newBlockingStub(channel)
                    .transferLeader(
                        TransferLeaderRequest.newBuilder().setShard("0").setToNode(node).build());
            return log(node).isLeaderReady();
          });
    } finally {
      channel.shutdownNow();
    }
  }

  private void assertStopsPermanentlyWhileOthersServe(RunningNode diverged, String victim)
      throws Exception {
    assertThat(diverged.awaitStop()).isEqualTo(NodeExitCode.CORRUPT_STORAGE);
    nodes.stop(victim);

    write("after");
    checkUntil("two replicas agree", () -> sum(ConsistencyCheckStats::incomplete) > 0);

    assertThatThrownBy(() -> nodes.startAsync(victim, nodes.names()).get())
        .isInstanceOf(ExecutionException.class)
        .cause()
        .isInstanceOfSatisfying(
            StartupException.class,
            e -> assertThat(e.exitCode()).isEqualTo(NodeExitCode.CORRUPT_STORAGE))
        .hasMessageContaining("node replace")
        .hasMessageContaining(group.toString());
  }

  @Test
  void agreementIsCountedAndMissingReplicaIsNotDisagreement() {
    checkUntil("agreement", () -> sum(ConsistencyCheckStats::agreed) > 0);
    assertThat(sum(ConsistencyCheckStats::agreedIndex)).isPositive();
    assertThat(nodes.names())
        .as("some node exports it to Prometheus")
        .anySatisfy(n ->
            assertThat(metrics(n))
                .containsPattern(
                    "flotilla_shard_checks_total\\{outcome=\"agreed\",shard=\"0\"} [1-9]"));
    String leader = leader();
    nodes.stop(nodes.names().stream().filter(n -> !n.equals(leader)).findFirst().orElseThrow());
    checkUntil("two replicas agree", () -> sum(ConsistencyCheckStats::incomplete) > 0);
    assertThat(sum(ConsistencyCheckStats::disagreed)).isZero();
  }

  @Test
  void divergedFollowerIsDetectedAndStops() throws Exception {
    String preferred = preferred();
    String victim =
        nodes.names().stream().filter(n -> !n.equals(preferred)).findFirst().orElseThrow();
    RunningNode diverged = diverge(victim);
    checkUntil("a stop", () -> isMarkedDiverged(victim));
    assertThat(sum(ConsistencyCheckStats::disagreed)).isGreaterThanOrEqualTo(2);
    assertStopsPermanentlyWhileOthersServe(diverged, victim);
  }

  @Test
  void divergedLeaderTransfersLeadershipAndStops() throws Exception {
    String victim = preferred();
    RunningNode diverged = diverge(victim);
    makeLeader(victim);
    LongAdder lost = member(diverged).raft().counters().leadershipsLost;
    long before = lost.sum();
    checkUntil("a stop", () -> isMarkedDiverged(victim));
    assertThat(diverged.awaitStop()).isEqualTo(NodeExitCode.CORRUPT_STORAGE);
    assertThat(lost.sum())
        .as("leadership is transferred before shutdown starts")
        .isGreaterThan(before);
    assertStopsPermanentlyWhileOthersServe(diverged, victim);
  }

  /** One against one is not a majority of three, whichever replica is correct. */
  @Test
  void divergedReplicaKeepsRunningWhileAnotherNodeIsDown() throws Exception {
    String preferred = preferred();
    List<String> others = nodes.names().stream().filter(n -> !n.equals(preferred)).toList();
    diverge(others.getFirst());
    nodes.stop(others.getLast());
    checkUntil("an alarm", () -> sum(ConsistencyCheckStats::disagreed) > 0);
    assertThat(isMarkedDiverged(others.getFirst())).isFalse();
    write("after");
  }
}
