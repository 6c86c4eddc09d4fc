package io.flotilla.node;

import io.flotilla.node.commands.NodeFacts;
import io.flotilla.node.metrics.Seldom;
import io.flotilla.node.raft.GroupFiles;
import io.flotilla.node.raft.RaftCounters;
import io.flotilla.node.raft.RaftHost;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The sizes of a node's logs and snapshots, for those who must not wait for a disk. Any thread. */
final class StorageSurvey {
  private final Seldom seldom = new Seldom(Duration.ofSeconds(1));
  private CompletableFuture<?> looking = CompletableFuture.completedFuture(null);
  private volatile List<GroupFiles> files = List.of();

  /** Looks again on another thread, unless that was just done or is under way. */
  synchronized CompletableFuture<?> refresh(RaftHost raft) {
    if (looking.isDone() && seldom.isDue(System.nanoTime())) {
      looking =
          CompletableFuture.runAsync(
              () -> files = raft.groups().stream().map(raft::files).toList(),
              Thread.ofPlatform().daemon().name("flotilla-storage-survey")::start);
    }
    return looking;
  }

  NodeFacts.Storage storage(RaftCounters counters) {
    return new NodeFacts.Storage(
        files.stream().mapToLong(GroupFiles::logBytes).sum(),
        files.stream().mapToLong(GroupFiles::snapshotBytes).sum(),
        counters.snapshotsTaken.sum(),
        counters.snapshotsUnderWay.sum() > 0,
        counters.lastSnapshotMillis,
        counters.lastSnapshotFailed);
  }
}
