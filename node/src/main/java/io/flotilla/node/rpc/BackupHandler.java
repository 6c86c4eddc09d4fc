package io.flotilla.node.rpc;

import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import java.time.Duration;

/**
 * This node's part in a backup. The node must belong to a cluster, except for {@link
 * #backupSnapshots}.
 */
public interface BackupHandler {
  /**
   * Schedules a point-in-time snapshot of the local replica at the future CHECK entry with this id.
   */
  void scheduleBackupSnapshot(GroupId group, long snapshotId);

  /**
   * Pauses client writes for at most {@code maxDuration} in a group that this node leads, and
   * returns the leader's term.
   */
  long holdWrites(GroupId group, long snapshotId, Duration maxDuration);

  /** Commits the CHECK entry with this id, which ends the write pause. */
  LogPosition commitBackupSnapshot(GroupId group, long snapshotId, Duration timeout);

  /** Returns the backup snapshots retained by this node's replicas. */
  LocalBackupSnapshots backupSnapshots();
}
