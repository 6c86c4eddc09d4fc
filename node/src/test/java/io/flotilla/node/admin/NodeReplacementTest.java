package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplaceNodeState;
import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.RegisterNode;
import io.grpc.Context;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A replacement reaches the same final state wherever it was interrupted, and invalid requests
 * change nothing.
 */
@Tag("slow")
class NodeReplacementTest {
  private static final String LEADER = ModelCluster.id(1);
  private static final String LOST = ModelCluster.id(2);
  private static final String OTHER = ModelCluster.id(3);
  private static final String FRESH = ModelCluster.id(9);
  private static final String SECOND_SUCCESSOR = ModelCluster.id(10);

  private final List<ReplaceNodeState> reported = new ArrayList<>();

  private void replace(ModelCluster cluster, String old, int port) throws InterruptedException {
    ReplaceNodeRequest.Builder request = ReplaceNodeRequest.newBuilder().setOldNode(old);
    if (port != 0) {
      request.setNewAdmin(Endpoint.newBuilder().setHost("127.0.0.1").setPort(port));
    }
    new NodeReplacement(
            ModelCluster.METADATA,
            cluster::state,
            cluster.hints,
            cluster.nodeClient,
            cluster::change,
            (ReplaceNodeProgress p) -> reported.add(p.getState()))
        .run(request.build());
  }

  /** Simulates n2 losing its disk and a new node with the same name starting at its address. */
  private static int loseAndRestart(ModelCluster cluster) throws IOException {
    int port = cluster.process(LOST).port;
    cluster.kill(LOST);
    cluster.start(FRESH, "n2", port);
    return port;
  }

  private static void assertReplaced(ModelCluster cluster, String fresh) {
    MetadataState state = cluster.state();
    assertThat(state.getNodesList()).extracting(Node::getId).contains(fresh).doesNotContain(LOST);
    assertThat(state.getRetiredNodesList()).contains(LOST);
    assertThat(state.getShardsList())
        .allSatisfy(s -> assertThat(s.getReplicasList()).contains(fresh).doesNotContain(LOST));
    assertThat(state.getNodesList()).filteredOn(Node::getMetadataVoter).hasSize(3);
    cluster.groups.forEach((id, group) -> {
      assertThat(group.voters).as("voters of %s", id).hasSize(3).contains(fresh);
      assertThat(group.voters).doesNotContain(LOST);
      assertThat(group.listeners).isEmpty();
    });
  }

  @Test
  void replacesLostNodeByNameAtSameAddressIdempotently() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      loseAndRestart(cluster);
      replace(cluster, "n2", 0);
      assertReplaced(cluster, FRESH);
      assertThat(reported)
          .containsExactly(
              ReplaceNodeState.REPLACE_NODE_STATE_REGISTERED,
              ReplaceNodeState.REPLACE_NODE_STATE_ADOPTED,
              ReplaceNodeState.REPLACE_NODE_STATE_SHARD_MOVED,
              ReplaceNodeState.REPLACE_NODE_STATE_SHARD_MOVED,
              ReplaceNodeState.REPLACE_NODE_STATE_METADATA_MOVED,
              ReplaceNodeState.REPLACE_NODE_STATE_DONE);
      MetadataState done = cluster.state();
      replace(cluster, "n2", 0);
      replace(cluster, LOST, 0);
      assertThat(cluster.state()).isEqualTo(done);
    }
  }

  @Test
  void waitsForNewNodeThatIsStartingAndReportsThat() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      int port = cluster.process(LOST).port;
      cluster.kill(LOST);
      CompletableFuture<String> firstWait = new CompletableFuture<>();
      NodeReplacement replacement =
          new NodeReplacement(
              ModelCluster.METADATA,
              cluster::state,
              cluster.hints,
              cluster.nodeClient,
              cluster::change,
              progress -> firstWait.complete(progress.getWaiting()));
      Future<?> started =
          cluster.executor.submit(() -> {
            firstWait.get();
            return cluster.start(FRESH, "n2", port);
          });

      replacement.run(
          ReplaceNodeRequest.newBuilder().setOldNode("n2").setReportWaits(true).build());

      started.get();
      assertThat(firstWait)
          .isCompletedWithValue("the new node at 127.0.0.1:" + port + " is not responding yet");
      assertReplaced(cluster, FRESH);
    }
  }

  @Test
  void replacesLiveLeaderWithNodeAtOtherAddress() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      cluster.groups.values().forEach(g -> g.leader = LOST);
      ModelCluster.Process fresh = cluster.start(FRESH, "n4", 0);
      replace(cluster, "n2", fresh.port);
      assertReplaced(cluster, FRESH);
    }
  }

  /**
   * If fewer than two of three voters remain, Raft rejects a single-step swap. With two replicas n1
   * is replaced while it leads; with one, it holds the only copy of the data.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void replacesLiveNodeInShardsWithFewReplicas(int replicas) throws Exception {
    try (ModelCluster cluster = new ModelCluster(replicas)) {
      ModelCluster.Process fresh = cluster.start(FRESH, "n4", 0);
      replace(cluster, "n1", fresh.port);
      assertThat(cluster.state().getRetiredNodesList()).contains(LEADER);
      assertThat(cluster.state().getShardsList())
          .allSatisfy(s ->
              assertThat(s.getReplicasList())
                  .hasSize(replicas)
                  .contains(FRESH)
                  .doesNotContain(LEADER));
      cluster.groups.forEach((id, group) ->
          assertThat(group.voters)
              .as("voters of %s", id)
              .hasSize(id.equals(ModelCluster.METADATA) ? 3 : replicas)
              .contains(FRESH)
              .doesNotContain(LEADER));
    }
  }

  /**
   * Interrupts before and after each step in turn and repeats the call: the result must be the same
   * as without interruption.
   */
  @Test
  void interruptedReplacementResumesFromAnyStep() throws Exception {
    int stops = 0;
    boolean more = true;
    for (int stopAt = 0; more; stopAt++) {
      try (ModelCluster cluster = new ModelCluster()) {
        loseAndRestart(cluster);
        int[] left = {stopAt};
        cluster.fault =
            (step, done) -> {
              if (left[0]-- == 0) {
                throw new AdminException(Kind.INVALID, "stopped", step + (done ? " done" : ""));
              }
            };
        try {
          replace(cluster, "n2", 0);
        } catch (AdminException e) {
          stops++;
          cluster.fault = (step, done) -> {};
          replace(cluster, "n2", 0);
        }
        assertReplaced(cluster, FRESH);
        more = left[0] < 0;
      }
    }
    assertThat(stops).as("interruption points").isGreaterThan(12);
  }

  @Test
  void stepIsRetriedAfterLeaderLoss() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      loseAndRestart(cluster);
      int[] failures = {0};
      cluster.fault =
          (step, done) -> {
            if (step.equals("members") && failures[0]++ < 6) {
              cluster
                  .groups
                  .values()
                  .forEach(g -> g.leader = g.leader.equals(LEADER) ? OTHER : LEADER);
              throw new AdminException(Kind.UNKNOWN_OUTCOME, "unknown", "the leader was lost");
            }
          };
      replace(cluster, "n2", 0);
      assertReplaced(cluster, FRESH);
      assertThat(failures[0]).isGreaterThan(6);
    }
  }

  @Test
  void replacingLostSuccessorCompletesItsUnfinishedReplacement() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      int port = loseAndRestart(cluster);
      cluster.fault =
          (step, done) -> {
            if (done && step.equals("REPLACE_REPLICA")) {
              throw new AdminException(Kind.INVALID, "stopped", "after the first shard");
            }
          };
      assertThatThrownBy(() -> replace(cluster, "n2", 0)).hasMessage("after the first shard");
      cluster.fault = (step, done) -> {};
      cluster.kill(FRESH);
      String third = ModelCluster.id(10);
      cluster.start(third, "n2", port);
      replace(cluster, "n2", 0);
      assertReplaced(cluster, third);
      assertThat(cluster.state().getRetiredNodesList()).contains(LOST, FRESH);
      assertThat(cluster.state().getNodesCount()).isEqualTo(3);
    }
  }

  /** The first successor is a voter of the shard, but the metadata does not list it yet. */
  @Test
  void lostSuccessorNotListedInMetadataIsRemovedFromShard() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      int port = loseAndRestart(cluster);
      interruptAndLoseSuccessor(cluster, "REPLACE_REPLICA", false);
      cluster.start(SECOND_SUCCESSOR, "n2", port);

      replace(cluster, "n2", 0);

      assertReplaced(cluster, SECOND_SUCCESSOR);
    }
  }

  /** The metadata lists both lost nodes as voters, which is the maximum it accepts. */
  @Test
  void lostSuccessorIsReplacedAmongFiveMetadataVoters() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      addMetadataVoter(cluster, 4);
      addMetadataVoter(cluster, 5);
      int port = loseAndRestart(cluster);
      interruptAndLoseSuccessor(cluster, "CHANGE_METADATA_VOTER", true);
      cluster.start(SECOND_SUCCESSOR, "n2", port);

      replace(cluster, "n2", 0);

      assertThat(cluster.state().getRetiredNodesList()).contains(LOST, FRESH);
      assertThat(cluster.state().getNodesList()).hasSize(5).allMatch(Node::getMetadataVoter);
      assertThat(cluster.group(ModelCluster.METADATA).voters).hasSize(5).contains(SECOND_SUCCESSOR);
    }
  }

  private void interruptAndLoseSuccessor(ModelCluster cluster, String atStep, boolean afterIt) {
    cluster.fault =
        (step, done) -> {
          if (done == afterIt && step.equals(atStep)) {
            throw new AdminException(Kind.INVALID, "stopped", "interrupted");
          }
        };
    assertThatThrownBy(() -> replace(cluster, "n2", 0)).hasMessage("interrupted");
    cluster.fault = (step, done) -> {};
    cluster.kill(FRESH);
  }

  private static void addMetadataVoter(ModelCluster cluster, int number) throws IOException {
    Node node = cluster.start(ModelCluster.id(number), "n" + number, 0).node;
    cluster.change(
        MetadataEntry.newBuilder()
            .setRegisterNode(RegisterNode.newBuilder().setNode(node))
            .build());
    cluster.change(
        MetadataEntry.newBuilder()
            .setChangeMetadataVoter(
                ChangeMetadataVoter.newBuilder().setNode(node.getId()).setVoter(true))
            .build());
    cluster.group(ModelCluster.METADATA).voters.add(node.getId());
  }

  /** A leader reports the newest configuration in its log, which the next leader may discard. */
  @Test
  void uncommittedConfigurationDoesNotCountAsReplaced() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      loseAndRestart(cluster);
      ModelCluster.Group shard =
          cluster.group(ClusterViewBuilder.group(cluster.state().getShards(0)));
      List<String> committed = List.copyOf(shard.voters);
      shard.voters.set(committed.indexOf(LOST), FRESH);
      boolean[] discarded = {false};
      cluster.fault =
          (step, done) -> {
            boolean listening = cluster.group(ModelCluster.METADATA).listeners.contains(FRESH);
            if (listening && !done && !discarded[0]) {
              discarded[0] = true;
              shard.voters.clear();
              shard.voters.addAll(committed);
              shard.leader = OTHER;
            }
          };

      replace(cluster, "n2", 0);

      assertReplaced(cluster, FRESH);
    }
  }

  @Test
  void invalidRequestIsRejectedAndChangesNothing() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      MetadataState before = cluster.state();
      assertRejected("same-node", () -> replace(cluster, "n2", 0));
      assertRejected("incomplete", () -> replace(cluster, "", 1));
      assertRejected("unknown-node", () -> replace(cluster, "n7", 0));
      // The wait for a node that may be starting takes half of the caller's time.
      try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
          Context.CancellableContext call =
              Context.current().withDeadlineAfter(12, TimeUnit.SECONDS, timer)) {
        call.run(() -> assertRejected("node-failed", () -> replace(cluster, "n2", 1)));
      }
      assertThat(cluster.state()).isEqualTo(before);
    }
  }

  private static void assertRejected(String reason, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            AdminException.class, e -> assertThat(e.reason()).isEqualTo(reason));
  }

  @Test
  void reportsWhatItWaitsForOnRequest() throws Exception {
    try (ModelCluster cluster = new ModelCluster()) {
      loseAndRestart(cluster);
      List<ReplaceNodeProgress> progress = new ArrayList<>();
      new NodeReplacement(
              ModelCluster.METADATA,
              cluster::state,
              cluster.hints,
              cluster.nodeClient,
              cluster::change,
              progress::add)
          .run(ReplaceNodeRequest.newBuilder().setOldNode("n2").setReportWaits(true).build());

      assertThat(progress)
          .map(each -> each.getWaiting().isEmpty() ? each.getMessage() : each.getWaiting())
          .containsSubsequence(
              "the new node follows the metadata group",
              "shard 1: the new replica is catching up with n1",
              "shard 1 has its new replica");
    }
  }
}
