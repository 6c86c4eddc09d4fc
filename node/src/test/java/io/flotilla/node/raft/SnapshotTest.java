package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.LoadProgress;
import io.flotilla.node.raft.storage.PinnedSnapshot;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.ratis.server.storage.FileChunkReader;
import org.apache.ratis.server.storage.FileInfo;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A replica's snapshot replaces the log before it: on restart, after a purge, and on a follower
 * that needs purged entries.
 */
@Tag("cluster")
class SnapshotTest {
  /** A kilobyte, so that a few hundred entries fill several of the test's small log files. */
  private static final String FILLER = "x".repeat(1000);

  private static final RaftSettings EVERY_40_ENTRIES = RaftCluster.stable().withSnapshotEntries(40);

  @TempDir Path dir;

  @Test
  void snapshotDoesNotBlockApply() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      LogPosition position = cluster.write(group, "before");
      CountDownLatch gate = new CountDownLatch(1);
      cluster.journal(node, group).holdSnapshotsUntil(gate);
      CompletableFuture<LogPosition> taken = cluster.host(node).takeSnapshot(group);
      cluster.write(group, "while it is written");
      assertThat(taken).isNotDone();
      assertThat(Objects.requireNonNull(cluster.host(node).status(group)).snapshot()).isEqualTo(-1);
      gate.countDown();
      assertThat(taken.join()).isEqualTo(position);

      cluster.stop(node);
      cluster.start(node);
      LogPosition after = cluster.write(group, "after");
      cluster.awaitApplied(node, group, after.index());
      assertThat(cluster.journal(node, group).restored()).isEqualTo(1);
      assertThat(cluster.journal(node, group).entries())
          .containsExactly("before", "while it is written", "after");
      assertThat(cluster.journal(node, group).faults()).isEmpty();
    }
  }

  @Test
  void stopTakesSnapshotOnlyOfLongLog() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, EVERY_40_ENTRIES)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      write(cluster, group, 3);
      cluster.host(node).snapshotBeforeStop(() -> true);
      assertThat(cluster.status(node, group).snapshot()).isEqualTo(-1);

      LogPosition last = write(cluster, group, 10);
      cluster.host(node).snapshotBeforeStop(() -> true);
      assertThat(cluster.status(node, group).snapshot()).isEqualTo(last.index());
    }
  }

  @Test
  void stopFollowsOutdatedSnapshotInProgressWithAnother() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, EVERY_40_ENTRIES)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      cluster.write(group, "before");
      cluster.journal(node, group).holdSnapshotsUntilHurried();
      CompletableFuture<LogPosition> earlier = cluster.host(node).takeSnapshot(group);
      LogPosition last = write(cluster, group, 12);
      assertThat(earlier).isNotDone();

      cluster.host(node).snapshotBeforeStop(() -> true);

      assertThat(cluster.status(node, group).snapshot()).isEqualTo(last.index());
    }
  }

  @Test
  void stopDoesNotQueueBehindPacedSnapshotOfAnotherGroup() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, EVERY_40_ENTRIES)) {
      // The host visits its groups in the order of such a set.
      Set<GroupId> groups = ConcurrentHashMap.newKeySet();
      groups.add(cluster.createGroup());
      groups.add(cluster.createGroup());
      Iterator<GroupId> order = groups.iterator();
      GroupId other = order.next();
      GroupId paced = order.next();
      NodeId node = cluster.nodes().getFirst();
      RaftHost host = cluster.host(node);
      LogPosition last = write(cluster, other, 12);
      cluster.write(paced, "before");
      cluster.journal(node, paced).holdSnapshotsUntilHurried();
      CompletableFuture<LogPosition> earlier = host.takeSnapshot(paced);
      await().until(() -> host.counters().snapshotsInProgress.sum() == 1);

      long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);
      host.snapshotBeforeStop(() -> System.nanoTime() - deadline < 0);

      assertThat(earlier).isCompleted();
      assertThat(cluster.status(node, other).snapshot()).isEqualTo(last.index());
    }
  }

  @Test
  void stopContinuesAfterSnapshotFailsOrTimesOut() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, EVERY_40_ENTRIES)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      write(cluster, group, 12);
      cluster.journal(node, group).failNextSnapshot();
      cluster.host(node).snapshotBeforeStop(() -> true);
      assertThat(cluster.host(node).counters().snapshotsFailed.sum()).isEqualTo(1);

      write(cluster, group, 12);
      CountDownLatch gate = new CountDownLatch(1);
      cluster.journal(node, group).holdSnapshotsUntil(gate);
      RaftHost host = cluster.host(node);
      host.snapshotBeforeStop(() -> host.counters().snapshotsInProgress.sum() == 0);
      assertThat(cluster.status(node, group).snapshot()).isEqualTo(-1);
      gate.countDown();

      cluster.stop(node);
      cluster.start(node);
      cluster.awaitApplied(node, group, cluster.write(group, "after").index());
      assertThat(cluster.journal(node, group).entries()).hasSize(25);
      assertThat(cluster.halts()).isEmpty();
    }
  }

  @Test
  void snapshotThatIsDueDuringReplayStartsAtItsEnd() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, EVERY_40_ENTRIES)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      cluster.host(node).snapshotBeforeStop(() -> true); // Lets the log grow.
      LogPosition last = write(cluster, group, 60);
      cluster.stop(node);

      cluster.start(node);

      await().until(() -> cluster.status(node, group).snapshot() >= 0);
      assertThat(cluster.status(node, group).snapshot()).isGreaterThanOrEqualTo(last.index());
    }
  }

  private static LogPosition write(RaftCluster cluster, GroupId group, int entries) {
    for (int i = 1; i < entries; i++) {
      cluster.write(group, "entry");
    }
    return cluster.write(group, "entry");
  }

  @Test
  void noSnapshotIsTakenWhileStateMachineForbidsIt() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      RaftHost host = cluster.host(cluster.nodes().getFirst());
      cluster.write(group, "before");
      ScheduledSnapshot scheduled = host.scheduleSnapshot(group, () -> true, TestTimeouts.WAIT);
      scheduled.scheduled().join();

      cluster.write(group, JournalMachine.NO_SNAPSHOT_HERE);

      for (CompletableFuture<?> rejected : List.of(scheduled.pinned(), host.takeSnapshot(group))) {
        assertThat(rejected)
            .failsWithin(TestTimeouts.WAIT)
            .withThrowableOfType(ExecutionException.class)
            .withMessageContaining("try again");
      }
      LogPosition next = cluster.write(group, "after");
      assertThat(host.takeSnapshot(group).join()).isEqualTo(next);
    }
  }

  /**
   * A backup needs the state as of one entry, and reads it for longer than snapshots are retained.
   */
  @Test
  void scheduledSnapshotStartsAtItsEntryAndStaysPinnedUntilClosed() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      cluster.write(group, "before");
      AtomicLong due = new AtomicLong(Long.MAX_VALUE);
      ScheduledSnapshot scheduled =
          cluster
              .host(node)
              .scheduleSnapshot(
                  group,
                  () -> cluster.journal(node, group).entries().size() >= due.get(),
                  TestTimeouts.WAIT);
      scheduled.scheduled().join();
      ScheduledSnapshot second =
          cluster.host(node).scheduleSnapshot(group, () -> true, RaftCluster.NEVER);
      assertThat(second.scheduled())
          .as("one at a time")
          .failsWithin(TestTimeouts.WAIT)
          .withThrowableOfType(ExecutionException.class);
      cluster.write(group, "not yet");
      assertThat(scheduled.started()).isNotDone();
      due.set(3);
      LogPosition position = cluster.write(group, "now");
      cluster.write(group, "after");
      PinnedSnapshot pinned = scheduled.pinned().join();
      assertThat(pinned.position()).isEqualTo(position);
      for (int i = 0; i < 3; i++) {
        cluster.write(group, "more");
        cluster.host(node).takeSnapshot(group).join();
      }
      try (InputStream content = pinned.open()) {
        assertThat(content.readAllBytes()).hasSize((int) pinned.bytes());
      }
      Path ours = cluster.groupDirectory(node, group).resolve("flotilla");
      assertThat(DurableFiles.list(ours))
          .anyMatch(f -> f.getFileName().toString().startsWith("kept."));
      pinned.close();
      assertThat(DurableFiles.list(ours))
          .noneMatch(f -> f.getFileName().toString().startsWith("kept."));
      assertThat(cluster.halts()).isEmpty();
    }
  }

  @Test
  void followerBehindPurgedLogInstallsSnapshot() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      NodeId lagging = cluster.others(leader).getFirst();
      cluster.write(group, "before");
      cluster.stop(lagging);
      NodeId writer = cluster.leader(group);
      for (int i = 0; i < 900; i++) {
        cluster.propose(writer, group, i + FILLER);
      }
      LogPosition last = cluster.write(group, "last");
      for (NodeId node :
          List.of(cluster.nodes().get(0), cluster.nodes().get(1), cluster.nodes().get(2))) {
        if (!node.equals(lagging)) {
          cluster.awaitApplied(node, group, last.index());
          cluster.host(node).takeSnapshot(group).join();
          await("a purged log")
              .until(() -> Objects.requireNonNull(cluster.host(node).status(group)).logFirst() > 2);
        }
      }
      cluster.start(lagging);
      cluster.awaitApplied(lagging, group, last.index());
      LogPosition after = cluster.write(group, "after");
      cluster.awaitApplied(lagging, group, after.index());
      assertThat(cluster.host(lagging).counters().snapshotsInstalled.sum()).isEqualTo(1);
      assertThat(cluster.journal(lagging, group).entries())
          .isEqualTo(cluster.journal(cluster.leader(group), group).entries());
      assertThat(cluster.journal(lagging, group).faults()).isEmpty();
      assertThat(cluster.halts()).isEmpty();

      // An installed snapshot is like any other: the node restarts from it.
      cluster.stop(lagging);
      cluster.start(lagging);
      LogPosition end = cluster.write(group, "end");
      cluster.awaitApplied(lagging, group, end.index());
      assertThat(cluster.journal(lagging, group).entries()).endsWith("last", "after", "end");
    }
  }

  @Test
  void logGrowthTriggersSnapshotsAndDeletesOldOnes() throws Exception {
    RaftSettings often =
        RaftCluster.stable().withLog(64 * 1024, 256 * 1024, 64 * 1024, 1_000_000, 0);
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, often)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      int written = 0;
      while (cluster.host(node).counters().snapshotsTaken.sum() < 4) {
        cluster.write(group, written++ + FILLER);
        assertThat(written)
            .as("entries of a kilobyte until four snapshots were taken")
            .isLessThan(20_000);
      }
      await("two snapshots")
          .until(() ->
              snapshots(cluster.groupDirectory(node, group)).size() == SnapshotFiles.RETAINED);
      Path links = cluster.groupDirectory(node, group).resolve("flotilla").resolve("spent");
      assertThat(links).as("the directory of the segments' hard links").isDirectory();
      await("a purged log, with no obsolete segment or hard link left")
          .until(() ->
              Objects.requireNonNull(cluster.host(node).status(group)).logFirst() > 2
                  && DurableFiles.list(links).isEmpty());
      assertThat(cluster.journal(node, group).entries()).hasSize(written);
    }
  }

  @Test
  void corruptSnapshotIsRejectedWhenLogIsPurged() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      for (int i = 0; i < 600; i++) {
        cluster.propose(node, group, i + FILLER);
      }
      cluster.write(group, "last");
      cluster.host(node).takeSnapshot(group).join();
      await("a purged log")
          .until(() -> Objects.requireNonNull(cluster.host(node).status(group)).logFirst() > 1);
      cluster.stop(node);
      Path snapshot = snapshots(cluster.groupDirectory(node, group)).getFirst();
      flipBit(snapshot, Files.size(snapshot) / 2);
      assertThatThrownBy(() -> cluster.start(node))
          .isInstanceOf(CorruptStorageException.class)
          .hasMessageContaining(group.toString())
          .hasMessageContaining(snapshot.getFileName().toString())
          .hasMessageContaining("checksum")
          .hasMessageContaining("flotilla node replace");
      // Nothing was changed: with the bit restored, the node starts.
      flipBit(snapshot, Files.size(snapshot) / 2);
      cluster.start(node);
      cluster.write(group, "again");
      assertThat(cluster.journal(node, group).entries()).hasSize(602).endsWith("last", "again");
    }
  }

  @Test
  void corruptSnapshotFallsBackToPreviousSnapshotAndLog() throws Exception {
    RaftSettings preserving =
        RaftCluster.stable().withLog(64 * 1024, 256 * 1024, 64L << 20, 1_000_000, 10_000);
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, preserving)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      cluster.write(group, "a");
      cluster.host(node).takeSnapshot(group).join();
      cluster.write(group, "b");
      LogPosition second = cluster.host(node).takeSnapshot(group).join();
      cluster.stop(node);
      List<Path> files = snapshots(cluster.groupDirectory(node, group));
      assertThat(files).hasSize(2);
      Path newest =
          files.stream()
              .filter(f -> f.toString().endsWith("_" + second.index()))
              .findFirst()
              .orElseThrow();
      flipBit(newest, Files.size(newest) - 20);
      cluster.start(node);
      cluster.write(group, "c");
      assertThat(cluster.journal(node, group).entries()).containsExactly("a", "b", "c");
      assertThat(newest.resolveSibling(newest.getFileName() + ".damaged")).exists();
    }
  }

  @Test
  void damagedSegmentThatSnapshotCoversIsDeletedAtStartup() throws Exception {
    RaftSettings preserving =
        RaftCluster.stable().withLog(64 * 1024, 256 * 1024, 64L << 20, 1_000_000, 10_000);
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, preserving)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      for (int i = 0; i < 30; i++) {
        cluster.write(group, FILLER.repeat(10));
      }
      cluster.host(node).takeSnapshot(group).join();
      cluster.stop(node);
      Path oldest =
          DurableFiles.list(cluster.groupDirectory(node, group).resolve("current")).getFirst();
      BitFlips.flipIn(oldest, FILLER);

      cluster.start(node);

      cluster.write(group, "after");
      assertThat(cluster.journal(node, group).entries()).hasSize(31);
      assertThat(oldest).doesNotExist();
    }
  }

  @Test
  void progressFollowsLoad() throws Exception {
    SnapshotFiles files =
        new SnapshotFiles(dir.resolve("sm"), dir.resolve("tmp"), dir.resolve("new"));
    JournalSnapshot.write(files, new LogPosition(3, 7), "x".repeat(3_000_000));
    LoadProgress progress = new LoadProgress();
    progress.beginVerifying(() -> List.of(files));
    files.verify(files.named().getFirst());
    assertThat(progress.describe()).isEqualTo("verifying its files, 2 MiB of snapshots read");
    progress.beginLoading(List.of(files));

    files.load((position, content) -> {
      assertThat(content.readNBytes(1_200_000)).hasSize(1_200_000);
      assertThat(progress.describe()).isEqualTo("1 of 3 MiB of snapshots");
    });

    assertThat(progress.describe()).isEqualTo("reading its logs");
  }

  @Test
  void truncatedSnapshotIsRejected() throws Exception {
    SnapshotFiles files =
        new SnapshotFiles(dir.resolve("sm"), dir.resolve("tmp"), dir.resolve("new"));
    JournalSnapshot.write(files, new LogPosition(3, 7), "one\ntwo\n");
    SnapshotFiles.Named named = files.named().getFirst();
    assertThat(SnapshotFiles.check(named).getIndex()).isEqualTo(7);
    byte[] whole = Files.readAllBytes(named.file());
    FileInfo info = SnapshotFiles.check(named).getFile();
    assertThat(sentChunks(info)).isEqualTo(10);
    for (int length = 0; length < whole.length; length++) {
      Files.write(named.file(), java.util.Arrays.copyOf(whole, length));
      assertThatThrownBy(() -> sentChunks(info)).isInstanceOf(IOException.class);
      assertThatThrownBy(() -> SnapshotFiles.check(named))
          .as("truncated to %d bytes", length)
          .isInstanceOf(IOException.class);
    }
    for (int bit = 0; bit < whole.length * 8; bit++) {
      byte[] flipped = whole.clone();
      flipped[bit / 8] ^= (byte) (1 << (bit % 8));
      Files.write(named.file(), flipped);
      assertThatThrownBy(() -> sentChunks(info)).isInstanceOf(IOException.class);
      assertThatThrownBy(() -> SnapshotFiles.check(named))
          .as("bit %d flipped", bit)
          .isInstanceOf(IOException.class);
    }
  }

  /** Reads the file as a leader does, in chunks that split the header and the trailer. */
  private static int sentChunks(FileInfo info) throws IOException {
    try (FileChunkReader reader = FileChunkReader.newInstance(info, info.getPath())) {
      int chunks = 1;
      while (!reader.readFileChunk(5).getDone()) {
        chunks++;
      }
      return chunks;
    }
  }

  private static List<Path> snapshots(Path directory) throws IOException {
    try (Stream<Path> all = Files.list(directory.resolve("sm"))) {
      return all.filter(p -> p.getFileName().toString().matches("snapshot\\.\\d+_\\d+"))
          .sorted()
          .toList();
    }
  }

  private static void flipBit(Path file, long at) throws IOException {
    try (RandomAccessFile f = new RandomAccessFile(file.toFile(), "rw")) {
      f.seek(at);
      int b = f.read();
      f.seek(at);
      f.write(b ^ 4);
    }
  }
}
