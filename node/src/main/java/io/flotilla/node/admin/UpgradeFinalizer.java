package io.flotilla.node.admin;

import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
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
 * Finalizes an upgrade. While the cluster is at its old feature level, every node can still be
 * rolled back to the old version.
 */
final class UpgradeFinalizer {
  /**
   * How long to wait for the shards to reach the new level: an election plus a commit on a busy
   * disk.
   */
  private static final Duration SHARD_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  private final Callable<ClusterStatus> cluster;
  private final Consumer<MetadataEntry> metadata;

  /**
   * Creates the finalizer.
   *
   * @param cluster queries the status of all nodes
   * @param metadata changes the metadata, or throws
   */
  UpgradeFinalizer(Callable<ClusterStatus> cluster, Consumer<MetadataEntry> metadata) {
    this.cluster = cluster;
    this.metadata = metadata;
  }

  /** Returns the progress of the upgrade. */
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

  /** Raises the feature level and waits for the shards to reach it. */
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
          Kind.FAILED_PRECONDITION,
          "old-program",
          "feature level "
              + level
              + " is not supported by the version running on "
              + String.join(", ", old)
              + ": upgrade those nodes first");
    }
    List<Integer> behind =
        raise(
            MetadataEntry.newBuilder()
                .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(level))
                .build());
    return FinalizeUpgradeResponse.newBuilder()
        .setPreviousLevel(before.getFeatureLevel())
        .setFeatureLevel(level)
        .addAllShardsBehind(behind)
        .build();
  }

  /** Commits the entry, and returns the shards that have not reached its level in time. */
  List<Integer> raise(MetadataEntry entry) throws Exception {
    metadata.accept(entry);
    return awaitShards(entry.getRaiseFeatureLevel().getLevel());
  }

  /** Waits until all shards have reached the level, and returns those that did not in time. */
  private List<Integer> awaitShards(int level) throws Exception {
    RetryBudget budget = new RetryBudget(SHARD_TIMEOUT);
    while (true) {
      List<Integer> behind =
          cluster.call().getShardsList().stream()
              .filter(shard -> levelOf(shard.getGroup()) < level)
              .map(ShardStatus::getNumber)
              .toList();
      if (behind.isEmpty() || !budget.awaitRetry(POLL_INTERVAL)) {
        return behind;
      }
    }
  }

  /**
   * Returns the leader's feature level, since the leader serves the clients; 0 if no leader
   * responded.
   */
  private static int levelOf(GroupStatus group) {
    return group.getReplicasList().stream()
        .filter(
            replica -> replica.getReachable() && replica.getNodeId().equals(group.getLeaderId()))
        .mapToInt(ReplicaStatus::getFeatureLevel)
        .findAny()
        .orElse(0);
  }
}
