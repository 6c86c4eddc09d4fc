package io.flotilla.node.server;

import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.timing.Activity;
import io.flotilla.proto.metadata.MetadataState;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a node active while its logs advance, or while anything is unhealthy or in progress. This
 * one check runs frequently in place of all tasks that slow down on an idle node.
 *
 * <p>One thread calls {@link #check}, which never blocks.
 */
final class IdleDetector {
  private final Activity activity;
  private final ClusterMember member;
  private final NodeHealth health;
  private final PeerLinks peers;
  private long indexSum;
  private @Nullable MetadataState metadata;
  private boolean hasOperation;

  IdleDetector(Activity activity, ClusterMember member, NodeHealth health, PeerLinks peers) {
    this.activity = activity;
    this.member = member;
    this.health = health;
    this.peers = peers;
  }

  void check() {
    if (areReplicasQuiet() && isMetadataQuiet() && health.isSettled() && peers.areAllHealthy()) {
      activity.recordQuietCheck();
    } else {
      activity.record();
    }
  }

  private boolean areReplicasQuiet() {
    long previousSum = indexSum;
    indexSum = member.metadata().log().committedIndex();
    for (ShardReplica shard : member.shards().shards()) {
      ShardLog replica = member.raft().log(shard.group());
      if (replica == null || replica.leader() == null || shard.hasOpenTransactions()) {
        return false;
      }
      indexSum += replica.committedIndex() + replica.lastApplied().index();
    }
    return indexSum == previousSum && member.raft().quarantine().findings().isEmpty();
  }

  private boolean isMetadataQuiet() {
    MetadataState state = member.metadata().state();
    if (!state.equals(metadata)) {
      metadata = state;
      hasOperation =
          state.getMigrationsCount() > 0 || SlotOperations.running(state).findAny().isPresent();
    }
    return !hasOperation && member.metadata().log().leader() != null;
  }
}
