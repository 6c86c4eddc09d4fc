package io.flotilla.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.Examples;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodePhase;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the conditions that {@code up} waits for, and how it reports unmet ones. */
final class ReadinessTest {
  private static final Set<String> ALL = Set.of("n1", "n2", "n3");

  @Test
  void onlyLoadingAndReplayCountAsProgress() {
    List<String> problems =
        List.of(
            "n1 is loading its data (5 of 90 MiB of snapshots)",
            "n2 is replaying shard 0 (entry 7 of 12)",
            "n4 is loading its data (verifying its files, 8 MiB of snapshots read)",
            "n3 is not ready: no leader for shard 0 (for 9 s)");
    assertThat(Readiness.positions(problems))
        .containsExactly("5 of 90 MiB of snapshots", "(entry 7", "8 MiB of snapshots");
  }

  @Test
  void buildingAnIndexIsProgress() {
    ClusterStatus.Builder status = Examples.healthy().toBuilder();
    status.getNodesBuilder(0).setNotReady("has not caught up with its search indexes");
    status.addSearchIndexesBuilder().setName("boats").setPercentBuilt(40);
    status.addSearchIndexesBuilder().setName("notes").setPercentBuilt(100);
    assertThat(Readiness.positions(Readiness.problems(status.build(), ALL)))
        .containsExactly("boats is 40% built");
  }

  @Test
  void healthyClusterIsReady() {
    assertThat(Readiness.problems(Examples.healthy(), ALL)).isEmpty();
    assertThat(Readiness.isSettled(Examples.healthy())).isTrue();
  }

  /** Otherwise {@code up} would time out waiting for it although all slots are served. */
  @Test
  void drainedNodeCountsAsReady() {
    ClusterStatus.Builder status = Examples.healthy().toBuilder();
    status.setNodes(0, status.getNodes(0).toBuilder().setPhase(NodePhase.NODE_PHASE_DRAINED));
    assertThat(Readiness.problems(status.build(), ALL)).isEmpty();
  }

  @Test
  void reportsEachUnmetCondition() {
    ClusterStatus status =
        Examples.status().toBuilder()
            .setNodes(
                0,
                Examples.node(Examples.N1, "n1", 0).toBuilder()
                    .setPhase(NodePhase.NODE_PHASE_LOADING))
            .setSlotsServed(8192)
            .build();
    assertThat(Readiness.problems(status, ALL))
        .containsExactly(
            "n1 is loading",
            "n3 is unreachable from the other nodes",
            "8192 of 16384 slots are served");
    assertThat(Readiness.problems(Examples.status(), Set.of("n1", "n2"))).isEmpty();
  }

  @Test
  void waitsForReadinessAndForLinksBetweenRunningNodes() {
    ClusterStatus.Builder status = Examples.healthy().toBuilder();
    status
        .getNodesBuilder(0)
        .addUnreachablePeersBuilder()
        .setNodeId(Examples.N3)
        .setReason("no link");
    status.getNodesBuilder(2).setNotReady("has not caught up with shard 0");
    assertThat(Readiness.problems(status.build(), ALL))
        .containsExactly(
            "n1 cannot reach n3: no link", "n3 is not ready: has not caught up with shard 0");
    assertThat(Readiness.problems(status.build(), Set.of("n1", "n2"))).isEmpty();
  }

  @Test
  void reportsReplayingReplica() {
    ClusterStatus earlier = Examples.healthy();
    ClusterStatus.Builder now = earlier.toBuilder();
    now.getShardsBuilderList().stream()
        .flatMap(shard -> shard.getGroupBuilder().getReplicasBuilderList().stream())
        .forEach(replica -> replica.setCommittedIndex(300_000).setAppliedIndex(200_000));
    assertThat(Readiness.replaying(now.build(), earlier, ALL)).as("later writes").isEmpty();

    now.getShardsBuilder(0).getGroupBuilder().getReplicasBuilder(1).setAppliedIndex(0);
    assertThat(Readiness.replaying(now.build(), earlier, ALL))
        .singleElement()
        .asString()
        .startsWith("n2 is replaying shard ");
    assertThat(Readiness.replaying(now.build(), earlier, Set.of("n1", "n3"))).isEmpty();
  }

  @Test
  void pendingLeaderTransferIsUnsettled() {
    ClusterStatus status =
        Examples.healthy().toBuilder()
            .setShards(1, Examples.shard(1).toBuilder().setPreferredLeaderId(Examples.N3))
            .build();
    assertThat(Readiness.isSettled(status)).isFalse();
  }

  @Test
  void waitsForLinksOnlyWhileAllNodesRun() {
    ClusterStatus.Builder status = Examples.healthy().toBuilder();
    status.getNodesBuilder(1).setNotReady("is waiting for links to and from n3");
    assertThat(Readiness.problems(status.build(), ALL)).hasSize(1);

    status.getNodesBuilder(2).setReachable(false);
    assertThat(Readiness.problems(status.build(), Set.of("n1", "n2"))).isEmpty();
  }

  @Test
  void doesNotWaitForInterruptedReplacement() {
    ClusterStatus.Builder status = Examples.healthy().toBuilder();
    status.getNodesBuilder(1).setNotReady("has not finished replacing n2~1234");
    assertThat(Readiness.problems(status.build(), ALL)).isEmpty();
  }
}
