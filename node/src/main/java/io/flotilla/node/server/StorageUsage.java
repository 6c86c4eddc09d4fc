package io.flotilla.node.server;

import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.raft.RaftCounters;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.storage.GroupDiskUsage;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Caches the sizes of a node's logs and snapshots for callers that must not block on disk I/O.
 * Thread-safe.
 */
final class StorageUsage {
  private final LogThrottle throttle = new LogThrottle(Duration.ofSeconds(1));
  private CompletableFuture<?> pendingRefresh = CompletableFuture.completedFuture(null);
  private volatile List<GroupDiskUsage> files = List.of();

  /** Refreshes the sizes on another thread, unless a refresh is running or has just run. */
  synchronized CompletableFuture<?> refresh(RaftHost raft) {
    if (pendingRefresh.isDone() && throttle.isDue(System.nanoTime())) {
      pendingRefresh =
          CompletableFuture.runAsync(
              () -> files = raft.groups().stream().map(raft::files).toList(),
              Thread.ofPlatform().daemon().name("flotilla-storage-survey")::start);
    }
    return pendingRefresh;
  }

  NodeInfo.Storage storage(RaftCounters counters) {
    return new NodeInfo.Storage(
        files.stream().mapToLong(GroupDiskUsage::logBytes).sum(),
        files.stream().mapToLong(GroupDiskUsage::snapshotBytes).sum(),
        counters.snapshotsTaken.sum(),
        counters.snapshotsInProgress.sum() > 0,
        counters.lastSnapshotMillis,
        counters.lastSnapshotFailed);
  }
}
