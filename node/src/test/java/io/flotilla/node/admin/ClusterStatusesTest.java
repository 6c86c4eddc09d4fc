package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.Remedy;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** The status of five nodes with one shard on n1 to n3. The last known leader is always n1. */
final class ClusterStatusesTest {
  private static final GroupId METADATA = new GroupId(new UUID(0, 1));
  private static final GroupId SHARD = new GroupId(new UUID(0, 2));

  private final Map<String, LocalStatusResponse.Builder> running = new HashMap<>();

  private static String id(int node) {
    return Integer.toString(node).repeat(40);
  }

  private LocalStatusResponse.Builder run(int node, GroupId... led) {
    LocalStatusResponse.Builder response = LocalStatusResponse.newBuilder();
    for (GroupId group : node <= 3 ? List.of(SHARD, METADATA) : List.of(METADATA)) {
      response
          .addReplicasBuilder()
          .setGroupId(group.toString())
          .getStatusBuilder()
          .setVoter(true)
          .setFeatureLevel(4)
          .setRole(
              List.of(led).contains(group)
                  ? ReplicaRole.REPLICA_ROLE_LEADER
                  : ReplicaRole.REPLICA_ROLE_FOLLOWER);
    }
    running.put(id(node), response);
    return response;
  }

  private ClusterStatus status(boolean localOnly) {
    MetadataState.Builder state = MetadataState.newBuilder();
    for (int n = 1; n <= 5; n++) {
      state.addNodesBuilder().setId(id(n)).setName("n" + n).setMetadataVoter(true);
    }
    state
        .addShardsBuilder()
        .setGroupId(SHARD.toString())
        .addAllReplicas(List.of(id(1), id(2), id(3)));
    Map<String, LocalStatusResponse> responses = new HashMap<>();
    running.forEach((id, response) -> responses.put(id, response.build()));
    LeaderHint hint = new LeaderHint(7, new NodeId(id(1)));
    return new ClusterStatuses(state.build(), METADATA, responses, group -> hint, localOnly)
        .cluster("");
  }

  private Remedy remedyFor(String node) {
    ClusterStatus status = status(false);
    return status.getRemedies(status.getProblemsList().indexOf("node " + node + " is unreachable"));
  }

  private static void assertNoLeader(ClusterStatus status) {
    assertThat(status.getMetadata().getLeaderName()).isEmpty();
    assertThat(status.getShards(0).getGroup().getLeaderId()).isEmpty();
    assertThat(status.getShards(0).getKeysUnknown()).isTrue();
    assertThat(status.getNodesList()).flatMap(NodeStatus::getLeadsList).isEmpty();
  }

  @Test
  void deadOrDeposedLeaderIsNotNamed() {
    run(2);
    assertNoLeader(status(false));
    run(1);
    assertNoLeader(status(false));
  }

  @Test
  void localStatusNamesOnlyALeaderThatItReaches() {
    LocalStatusResponse.Builder local = run(2);
    assertThat(status(true).getMetadata().getLeaderName()).isEqualTo("n1");
    assertThat(status(true).getShards(0).getKeysUnknown()).isTrue();
    local.getNodeBuilder().addUnreachablePeersBuilder().setNodeId(id(1));
    assertNoLeader(status(true));
  }

  @Test
  void emptyShardDiffersFromOneThatIsTooBusyToCount() {
    LocalStatusResponse.Builder leader = run(1, SHARD);
    assertThat(status(false).getShards(0).getKeysUnknown()).isFalse();
    leader.getReplicasBuilder(0).getStatusBuilder().clearFeatureLevel();
    assertThat(status(false).getShards(0).getKeysUnknown()).isTrue();
  }

  @Test
  void wrongShardClockIsOnlyAWarningUntilItCanBeReset() {
    run(1, SHARD).getReplicasBuilder(0).getStatusBuilder().setClockAheadMillis(7_200_000);
    assertThat(status(false).getWarningsList())
        .anyMatch(text -> text.startsWith("the clock of shard 0 is 7200 s ahead"));
    assertThat(status(false).getProblemsList()).noneMatch(text -> text.contains("clock"));
  }

  @Test
  void leaderThatDoesNotKnowTheTimeServesNothing() {
    run(1, SHARD).getReplicasBuilder(0).getStatusBuilder().setTimeUnknown(true);
    assertThat(status(false).getHealth()).isEqualTo(Health.HEALTH_DOWN);
    assertThat(status(false).getProblems(0)).contains("waits for the nodes' clocks to agree");
  }

  @Test
  void noRemedyNeedsTheQuorumThatIsLost() {
    run(2).getNodeBuilder().addShortOf("memory");
    assertThat(status(false).getRemediesList())
        .map(Remedy::getCommand)
        .containsOnly("", "flotilla nodes");
    assertThat(remedyFor("n5").getAdvice()).contains("existing data", "Recover from quorum loss");
  }

  @Test
  void replacementNeedsAQuorumOfEachOfTheNodesGroups() {
    run(1, METADATA);
    run(4);
    run(5);
    assertThat(remedyFor("n3")).isEqualTo(Remedies.NOT_REPLACEABLE);
    run(2);
    assertThat(remedyFor("n3").getCommand()).isEqualTo("flotilla node replace n3");
  }

  @Test
  void survivorThatLeadsAloneAfterRecoveryCanReplaceTheOthers() {
    run(1, METADATA, SHARD);
    assertThat(remedyFor("n2").getCommand()).isEqualTo("flotilla node replace n2");
  }
}
