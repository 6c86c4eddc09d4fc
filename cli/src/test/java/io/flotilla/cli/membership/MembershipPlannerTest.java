package io.flotilla.cli.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/** Each test starts with five healthy nodes, db-0 to db-4, and five shards of three replicas. */
final class MembershipPlannerTest {
  private final ClusterStatus.Builder cluster = healthyCluster();

  @Test
  void emptyNodeWithNewNameIsAdded() {
    assertThat(join(empty("db-5"))).isEqualTo("add db-5");
  }

  @Test
  void joinEndsOnlyIfTheChangeHasMadeThisNodeMember() {
    assertThat(joinAfterChange(member("db-1"))).isEqualTo("done");
    assertThat(joinAfterChange(empty("db-5"))).startsWith("wait");
  }

  @Test
  void additionIsRepeatedBecauseItMayHaveStoppedEarly() {
    assertThat(join(member("db-4"))).isEqualTo("add db-4");
    assertThat(join(member("db-4").clearClusterId())).isEqualTo("add db-4");
  }

  @Test
  void emptyNodeReplacesItsPredecessorOnceThatHasStopped() {
    assertThat(join(empty("db-1"))).startsWith("wait").contains("still running");

    node(1).setReachable(false);
    assertThat(join(empty("db-1"))).isEqualTo("replace db-1");
    assertThat(join(empty("db-10"))).isEqualTo("add db-10");
  }

  @Test
  void interruptedReplacementIsResumed() {
    cluster.addNodesBuilder().setNodeId("old").setName("db-1~old").setAdmin(admin("db-1"));

    assertThat(join(member("db-1"))).isEqualTo("replace db-1");
  }

  @Test
  void memberAtAnotherAddressIsNotReplaced() {
    node(1).setReachable(false).setAdmin(admin("elsewhere"));

    assertThat(join(empty("db-1"))).startsWith("refuse").contains("elsewhere");
  }

  @Test
  void nodeWithOtherDataNeverJoins() {
    node(1).setReachable(false);

    assertThat(join(empty("db-1").setClusterId("other"))).startsWith("refuse");
    assertThat(join(member("db-1").setNodeId("retired"))).startsWith("wait");
  }

  @Test
  void nothingChangesWhileAnyGroupLacksLeader() {
    node(4).setReachable(false);

    cluster.setHealth(Health.HEALTH_DOWN);
    assertThat(join(empty("db-4"))).startsWith("wait").contains("quorum");
    assertThat(trim(3, 1)).startsWith("wait").contains("quorum");

    cluster.setHealth(Health.HEALTH_DEGRADED).clearMetadata();
    assertThat(join(empty("db-4"))).startsWith("wait").contains("quorum");
    assertThat(trim(3, 1)).startsWith("wait").contains("quorum");
  }

  @Test
  void trimAlternatesShardsAndNodesFromTheHighest() {
    for (int last = 4; last >= 3; last--) {
      assertThat(trim(3, 1)).isEqualTo("remove shard " + last);
      cluster.removeShards(last);
      assertThat(trim(3, 1)).isEqualTo("remove id-db-" + last);
      cluster.removeNodes(last);
    }
    assertThat(trim(3, 1)).isEqualTo("done");
  }

  @Test
  void trimKeepsShardCountThatTheOperatorChose() {
    assertThat(trim(3, 5)).isEqualTo("remove id-db-4");

    cluster.addShardsBuilder().setNumber(5);
    assertThat(trim(3, 1)).isEqualTo("remove id-db-4");
  }

  @Test
  void trimRemovesUnreachableNodeFirst() {
    node(3).setReachable(false);

    assertThat(trim(3, 1)).isEqualTo("remove id-db-3");
  }

  @Test
  void trimWaitsForTheRemainingNodes() {
    node(0).setNotReady("catching up");
    assertThat(trim(3, 1)).isEqualTo("wait: db-0 is not ready: catching up");

    node(0).clearNotReady().setReachable(false);
    assertThat(trim(3, 1)).isEqualTo("wait: db-0 would remain, but is unreachable");
  }

  @Test
  void trimBelowTheReplicaCountIsRefusedBeforeAnyChange() {
    assertThat(trim(2, 1)).startsWith("refuse").contains("--replicas");
  }

  @Test
  void trimIgnoresOtherNamesAndThenNeedsNoHealthyCluster() {
    node(3).setName("db-old-3");
    node(4).setName("mydb-4");
    cluster.setHealth(Health.HEALTH_DOWN);

    assertThat(trim(3, 1)).isEqualTo("done");
  }

  @Test
  void trimDistrustsMemberListWithoutMetadataLeader() {
    cluster.clearMetadata();
    assertThat(trim(5, 1)).startsWith("wait").contains("quorum");
  }

  private NodeStatus.Builder node(int ordinal) {
    return cluster.getNodesBuilder(ordinal);
  }

  private String join(Identity.Builder node) {
    return describe(MembershipPlanner.join(node.build(), cluster.build(), false));
  }

  private String joinAfterChange(Identity.Builder node) {
    return describe(MembershipPlanner.join(node.build(), cluster.build(), true));
  }

  private String trim(int count, int minShards) {
    return describe(MembershipPlanner.trim("db", count, minShards, cluster.build()));
  }

  private static String describe(MembershipStep step) {
    return switch (step) {
      case MembershipStep.Done() -> "done";
      case MembershipStep.Wait(String reason) -> "wait: " + reason;
      case MembershipStep.Refuse(String reason) -> "refuse: " + reason;
      case MembershipStep.Replace(ReplaceNodeRequest request) -> "replace " + request.getOldNode();
      case MembershipStep.Reshape(ReshapeRequest request) ->
          switch (request.getChangeCase()) {
            case ADD_NODES -> "add " + request.getAddNodes().getAdmins(0).getHost();
            case REMOVE_NODE -> "remove " + request.getRemoveNode();
            case REMOVE_SHARD -> "remove shard " + request.getRemoveShard().getShard();
            default -> throw new AssertionError(request);
          };
    };
  }

  private static Identity.Builder empty(String name) {
    return Identity.newBuilder().setNodeId("new").setName(name).setAdmin(admin(name));
  }

  private static Identity.Builder member(String name) {
    return empty(name).setNodeId("id-" + name).setClusterId("cluster");
  }

  private static Endpoint admin(String host) {
    return Endpoint.newBuilder().setHost(host).setPort(36379).build();
  }

  private static ClusterStatus.Builder healthyCluster() {
    GroupStatus group =
        GroupStatus.newBuilder()
            .setLeaderId("id-db-2")
            .addAllReplicas(Collections.nCopies(3, ReplicaStatus.getDefaultInstance()))
            .build();
    ClusterStatus.Builder status =
        ClusterStatus.newBuilder()
            .setClusterId("cluster")
            .setHealth(Health.HEALTH_OK)
            .setMetadata(group);
    for (int i = 0; i < 5; i++) {
      String name = "db-" + i;
      status
          .addNodesBuilder()
          .setNodeId("id-" + name)
          .setName(name)
          .setAdmin(admin(name))
          .setReachable(true);
      status.addShardsBuilder().setNumber(i).setGroup(group);
    }
    return status;
  }
}
