package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.metadata.MetadataEntry;
import org.junit.jupiter.api.Test;

/**
 * Why: old replicas would understand the log otherwise than new ones, so an upgrade may only end
 * when all nodes have the new program; and who is told that it has ended must be able to use it.
 */
final class UpgradeTest {
  private final int[] programs = {1, 1, 1};
  private int level = 1;
  private int shardLevel = 1;

  /** After so many looks at the cluster the shard follows. */
  private int looksUntilItFollows = 3;

  private final Upgrade upgrade = new Upgrade(this::look, this::change);

  private ClusterStatus look() {
    if (level > shardLevel && looksUntilItFollows-- == 0) {
      shardLevel = level;
    }
    ClusterStatus.Builder cluster = ClusterStatus.newBuilder().setFeatureLevel(level);
    for (int i = 0; i < programs.length; i++) {
      cluster.addNodes(NodeStatus.newBuilder().setName("n" + (i + 1)).setFeatureLevel(programs[i]));
    }
    ReplicaStatus leader =
        ReplicaStatus.newBuilder()
            .setNodeId("leader")
            .setReachable(true)
            .setFeatureLevel(shardLevel)
            .build();
    ReplicaStatus lost = ReplicaStatus.newBuilder().setNodeId("lost").build();
    return cluster
        .addShards(
            ShardStatus.newBuilder()
                .setNumber(7)
                .setGroup(
                    GroupStatus.newBuilder()
                        .setLeaderId("leader")
                        .addReplicas(lost)
                        .addReplicas(leader)))
        .build();
  }

  private void change(MetadataEntry entry) {
    level = entry.getRaiseFeatureLevel().getLevel();
  }

  @Test
  void itDoesNotEndWhileANodeHasTheOldProgram() throws Exception {
    programs[0] = 2;
    UpgradeStatus status = upgrade.status();
    assertThat(status.getFeatureLevel()).isEqualTo(1);
    assertThat(status.getNewestLevel()).isEqualTo(2);
    assertThatThrownBy(upgrade::complete)
        .isInstanceOf(AdminException.class)
        .hasMessageContaining("n2, n3");
    assertThat(level).isEqualTo(1);
  }

  @Test
  void itEndsWhenTheShardsFollow() throws Exception {
    programs[0] = 2;
    programs[1] = 2;
    programs[2] = 2;
    FinalizeUpgradeResponse done = upgrade.complete();
    assertThat(done.getPreviousLevel()).isEqualTo(1);
    assertThat(done.getFeatureLevel()).isEqualTo(2);
    assertThat(done.getShardsBehindList()).isEmpty();
    assertThat(shardLevel).isEqualTo(2);
  }

  @Test
  void whatIsAtTheNewestLevelStaysThere() throws Exception {
    FinalizeUpgradeResponse done = upgrade.complete();
    assertThat(done.getPreviousLevel()).isEqualTo(done.getFeatureLevel()).isEqualTo(1);
  }
}
