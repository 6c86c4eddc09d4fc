package io.flotilla.node.raft;

import io.flotilla.node.raft.storage.FileScrub;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.SegmentFile;
import io.flotilla.node.raft.storage.SnapshotFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;

/**
 * Verifies the snapshots and log segments of one running replica, and replaces a damaged one with a
 * snapshot of the state in memory. The replica loses nothing, so it remains a voter.
 *
 * <p>Methods block, and throw an unchecked exception if the replica closes meanwhile.
 */
final class ReplicaScrub {
  /**
   * A damaged file.
   *
   * @param index a snapshot's last entry, or a segment's first
   */
  record Damage(Path file, boolean isSnapshot, long index, String problem) {}

  @FunctionalInterface
  private interface Check {
    void run() throws IOException;
  }

  private final Replica replica;
  private final GroupDirectory directory;
  private final SnapshotFiles snapshots;
  private final SegmentedRaftLog raftLog;

  ReplicaScrub(Replica replica, GroupDirectory directory) {
    this.replica = replica;
    this.directory = directory;
    this.snapshots = replica.snapshots().files();
    this.raftLog = (SegmentedRaftLog) Objects.requireNonNull(replica.division()).getRaftLog();
  }

  /** Returns the damaged files, snapshots first. */
  List<Damage> verify(FileScrub scrub) throws IOException {
    List<Damage> found = new ArrayList<>();
    SingleFileSnapshotInfo latest = snapshots.latest();
    if (latest != null && !Files.exists(latest.getFile().getPath()) && isCurrent(latest)) {
      found.add(
          new Damage(latest.getFile().getPath(), true, latest.getIndex(), "the file is missing"));
    }
    for (SnapshotFiles.Named snapshot : snapshots.named()) {
      problemOf(snapshot.file(), () -> verify(snapshot, scrub))
          .map(problem -> new Damage(snapshot.file(), true, snapshot.position().index(), problem))
          .ifPresent(found::add);
    }
    for (SegmentFile segment : SegmentFile.list(directory)) {
      problemOf(segment.file(), () -> segment.verify(scrub, writtenIndex(segment)))
          .filter(problem -> raftLog.getTermIndex(segment.first()) != null)
          .map(problem -> new Damage(segment.file(), false, segment.first(), problem))
          .ifPresent(found::add);
    }
    return found;
  }

  private static void verify(SnapshotFiles.Named snapshot, FileScrub scrub) throws IOException {
    try (InputStream content = scrub.open(snapshot.file())) {
      SnapshotFiles.check(snapshot, content);
    }
  }

  private boolean isCurrent(SingleFileSnapshotInfo snapshot) throws IOException {
    return !snapshots.isInstalling()
        && snapshots.named().stream().allMatch(n -> n.position().index() < snapshot.getIndex());
  }

  /** Flushed entries beyond the marker may be only in the journal, not yet in the open segment. */
  private long writtenIndex(SegmentFile segment) {
    return segment.isOpen() ? directory.marker().index() : raftLog.getFlushIndex();
  }

  /** A check must fail twice, because Ratis may truncate, rename or delete a file during one. */
  private Optional<String> problemOf(Path file, Check check) {
    return failureOf(check)
        .flatMap(first -> failureOf(check))
        .filter(problem -> !snapshots.isInstalling() && Files.exists(file) && !replica.isClosing());
  }

  private static Optional<String> failureOf(Check check) {
    try {
      check.run();
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(String.valueOf(e.getMessage()));
    }
  }

  /**
   * Replaces a damaged file.
   *
   * @param await waits for a future, and throws if it fails
   * @return false if the state in memory does not include the file's entries yet
   */
  boolean repair(Damage damage, Consumer<CompletableFuture<?>> await) throws IOException {
    if (snapshots.isInstalling()) {
      return false;
    }
    if (damage.isSnapshot) {
      if (snapshots.adopt() == damage.index) {
        snapshots.markDamaged(damage.index);
      }
      boolean covered = snapshotUpTo(damage.index, await);
      if (snapshots.latestIndex() > damage.index) {
        Files.deleteIfExists(damage.file);
      }
      return covered;
    }
    long last = raftLog.closeSegmentOf(damage.index);
    if (last < 0) {
      return true; // It was purged or truncated meanwhile.
    }
    // A truncation may change the segment until its entries are applied.
    if (!snapshotUpTo(last, await) || raftLog.closeSegmentOf(damage.index) > last) {
      return false;
    }
    await.accept(raftLog.purgeUnconditionally(last));
    return true;
  }

  private boolean snapshotUpTo(long index, Consumer<CompletableFuture<?>> await) {
    if (!snapshots.covers(index) && replica.lastApplied().index() >= index) {
      await.accept(replica.snapshots().request());
      snapshots.adopt(); // Ratis does not for a replica that it regards as bootstrapping.
    }
    return snapshots.covers(index);
  }
}
