package io.flotilla.node.server;

import static io.flotilla.node.server.MemberAccess.shard;
import static io.flotilla.node.server.MemberAccess.waitFor;

import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.migration.SlotMovers;
import io.flotilla.node.raft.ScheduledSnapshot;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.BackupHandler;
import io.flotilla.node.shard.ShardReplica;
import java.io.IOException;
import java.time.Duration;

/** Takes backup snapshots of the running node's replicas. */
final class LocalBackupHandler implements BackupHandler {
  /**
   * How long a replica waits for a backup's snapshot entry; after this time the backup can simply
   * be restarted.
   */
  private static final Duration SNAPSHOT_ENTRY_TIMEOUT = Duration.ofSeconds(10);

  private final MemberAccess access;
  private final LocalBackupSnapshots backupSnapshots;
  private final SlotMovers movers;

  LocalBackupHandler(MemberAccess access, LocalBackupSnapshots backupSnapshots, SlotMovers movers) {
    this.access = access;
    this.backupSnapshots = backupSnapshots;
    this.movers = movers;
  }

  @Override
  public void scheduleBackupSnapshot(GroupId group, long snapshotId) {
    ClusterMember member = access.member();
    ShardReplica shard = shard(member, group);
    ScheduledSnapshot scheduled =
        member
            .raft()
            .scheduleSnapshot(group, () -> shard.isAtCheck(snapshotId), SNAPSHOT_ENTRY_TIMEOUT);
    try {
      backupSnapshots.add(group, snapshotId, scheduled);
    } catch (IOException e) {
      throw new AdminException(Kind.FAILED_PRECONDITION, "no-cut", String.valueOf(e.getMessage()));
    }
  }

  @Override
  public long holdWrites(GroupId group, long snapshotId, Duration maxDuration) {
    movers.pauseCutOvers(shard(access.member(), group));
    long term = shard(access.member(), group).pauseWrites(snapshotId, maxDuration.toNanos());
    if (term < 0) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "not-held",
          "this node does not lead the shard, or another backup has paused its writes");
    }
    return term;
  }

  @Override
  public LogPosition commitBackupSnapshot(GroupId group, long snapshotId, Duration timeout) {
    return waitFor(shard(access.member(), group).checkAndResume(snapshotId), timeout);
  }

  @Override
  public LocalBackupSnapshots backupSnapshots() {
    return backupSnapshots;
  }
}
