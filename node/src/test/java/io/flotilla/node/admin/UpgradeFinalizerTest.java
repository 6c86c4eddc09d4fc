package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.rpc.AdminException;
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
 * Old replicas would interpret the log differently from new ones, so an upgrade may be finalized
 * only when all nodes run the new version. Once finalization is reported, the new features must be
 * usable.
 */
final class UpgradeFinalizerTest {
  private final int[] nodeLevels = {1, 1, 1};
  private int level = 1;
  private int shardLevel = 1;

  /** Number of status polls after which the shard reaches the new level. */
  private int pollsUntilShardUpgrades = 3;

  private final UpgradeFinalizer upgrade = new UpgradeFinalizer(this::poll, this::change);

  private ClusterStatus poll() {
    if (level > shardLevel && pollsUntilShardUpgrades-- == 0) {
      shardLevel = level;
    }
    ClusterStatus.Builder cluster = ClusterStatus.newBuilder().setFeatureLevel(level);
    for (int i = 0; i < nodeLevels.length; i++) {
      cluster.addNodes(
          NodeStatus.newBuilder().setName("n" + (i + 1)).setFeatureLevel(nodeLevels[i]));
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
  void finalizeFailsWhileNodeRunsOldVersion() throws Exception {
    nodeLevels[0] = 2;
    UpgradeStatus status = upgrade.status();
    assertThat(status.getFeatureLevel()).isEqualTo(1);
    assertThat(status.getNewestLevel()).isEqualTo(2);
    assertThatThrownBy(upgrade::complete)
        .isInstanceOf(AdminException.class)
        .hasMessageContaining("n2, n3");
    assertThat(level).isEqualTo(1);
  }

  @Test
  void finalizeWaitsForShards() throws Exception {
    nodeLevels[0] = 2;
    nodeLevels[1] = 2;
    nodeLevels[2] = 2;
    FinalizeUpgradeResponse done = upgrade.complete();
    assertThat(done.getPreviousLevel()).isEqualTo(1);
    assertThat(done.getFeatureLevel()).isEqualTo(2);
    assertThat(done.getShardsBehindList()).isEmpty();
    assertThat(shardLevel).isEqualTo(2);
  }

  @Test
  void finalizeAtNewestLevelChangesNothing() throws Exception {
    FinalizeUpgradeResponse done = upgrade.complete();
    assertThat(done.getPreviousLevel()).isEqualTo(done.getFeatureLevel()).isEqualTo(1);
  }
}
