package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.RaiseFeatureLevel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;

/**
 * The end of an upgrade, which an operator decides: as long as the cluster is at its old feature
 * level, each node can go back to the old program.
 */
final class Upgrade {
  /** How long the shards have to follow: an election, and a commit on a busy disk. */
  private static final Duration FOLLOWING = Duration.ofSeconds(10);

  private static final Duration PAUSE = Duration.ofMillis(50);

  private final Callable<ClusterStatus> cluster;
  private final Consumer<MetadataEntry> metadata;

  /**
   * The upgrade of a cluster.
   *
   * @param cluster asks all nodes for their status
   * @param metadata changes the metadata, or throws
   */
  Upgrade(Callable<ClusterStatus> cluster, Consumer<MetadataEntry> metadata) {
    this.cluster = cluster;
    this.metadata = metadata;
  }

  /** How far it has come. */
  UpgradeStatus status() throws Exception {
    ClusterStatus now = cluster.call();
    UpgradeStatus.Builder status =
        UpgradeStatus.newBuilder()
            .setFeatureLevel(now.getFeatureLevel())
            .setNewestLevel(now.getFeatureLevel());
    for (NodeStatus node : now.getNodesList()) {
      status
          .setNewestLevel(Math.max(status.getNewestLevel(), node.getFeatureLevel()))
          .addNodes(
              NodeProgram.newBuilder()
                  .setNodeId(node.getNodeId())
                  .setName(node.getName())
                  .setVersion(node.getVersion())
                  .setFeatureLevel(node.getFeatureLevel()));
    }
    return status.build();
  }

  /** Raises the feature level, and waits for the shards to follow. */
  FinalizeUpgradeResponse complete() throws Exception {
    UpgradeStatus before = status();
    int level = before.getNewestLevel();
    List<String> old =
        before.getNodesList().stream()
            .filter(node -> node.getFeatureLevel() < level)
            .map(NodeProgram::getName)
            .sorted()
            .toList();
    if (!old.isEmpty()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "old-program",
          "feature level "
              + level
              + " is unknown to the program of "
              + String.join(", ", old)
              + ": start the new program there first");
    }
    metadata.accept(
        MetadataEntry.newBuilder()
            .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(level))
            .build());
    return FinalizeUpgradeResponse.newBuilder()
        .setPreviousLevel(before.getFeatureLevel())
        .setFeatureLevel(level)
        .addAllShardsBehind(awaitShards(level))
        .build();
  }

  /** Waits until all shards have reached the level; those that have not in time. */
  private List<Integer> awaitShards(int level) throws Exception {
    long begin = System.nanoTime();
    while (true) {
      List<Integer> behind =
          cluster.call().getShardsList().stream()
              .filter(shard -> levelOf(shard.getGroup()) < level)
              .map(ShardStatus::getNumber)
              .toList();
      if (behind.isEmpty() || System.nanoTime() - begin >= FOLLOWING.toNanos()) {
        return behind;
      }
      Thread.sleep(PAUSE);
    }
  }

  /** What the leader has reached, for it answers the clients; 0 where none answers. */
  private static int levelOf(GroupStatus group) {
    return group.getReplicasList().stream()
        .filter(
            replica -> replica.getReachable() && replica.getNodeId().equals(group.getLeaderId()))
        .mapToInt(ReplicaStatus::getFeatureLevel)
        .findAny()
        .orElse(0);
  }
}
