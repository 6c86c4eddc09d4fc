package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.placement.LocalGroups.LeaderView;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * A rebuild restores the membership that the metadata records, and gives way to topology changes.
 */
final class RebuildStepsTest {
  private final PlacedCluster cluster = new PlacedCluster(1, "aaaa", 1, 3);
  private final Shard shard = cluster.metadata().getShards(0);
  private final GroupId group = ClusterViewBuilder.group(shard);
  private final String damaged = shard.getReplicas(2);

  private RebuildSteps leaderOf(GroupId led) {
    return new RebuildSteps(
        cluster.operations, cluster.member(cluster.group(led).voters().getFirst()));
  }

  @Test
  void everyMemberReturnsInItsRoleAndStepsCanBeRepeated() throws InterruptedException {
    assertThat(cluster.group(PlacedCluster.METADATA).listeners()).isNotEmpty();
    for (GroupId each : List.of(group, PlacedCluster.METADATA)) {
      LeaderView members = cluster.group(each);
      for (String node :
          Stream.concat(members.voters().stream().skip(1), members.listeners().stream()).toList()) {
        for (boolean add : List.of(false, false, true, true)) {
          leaderOf(each).take(each, node, add);
          assertThat(cluster.group(each).has(node)).isEqualTo(add);
        }
        cluster.assertConverged();
      }
    }
  }

  @Test
  void replicaThatIsMovedAwayIsNotAddedAgain() throws InterruptedException {
    leaderOf(group).take(group, damaged, false);
    String spare = cluster.ids(node -> !shard.getReplicasList().contains(node.getId())).getFirst();
    Step.ReplicaMove.Builder move =
        Step.ReplicaMove.newBuilder().setShard(shard.getId()).setFrom(damaged).setTo(spare);
    cluster.operations.begin(
        Reshaping.newBuilder().addSteps(Step.newBuilder().setMoveReplica(move)).build());

    for (int second = 0; second < 10; second++) {
      assertThatThrownBy(() -> leaderOf(group).take(group, damaged, true))
          .hasMessageContaining("topology change");
      cluster.advance(1);
    }

    cluster.assertConverged();
  }
}
