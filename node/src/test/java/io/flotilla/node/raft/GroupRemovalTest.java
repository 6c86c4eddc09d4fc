package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A removed replica is either complete or absent, whenever the process exits. A partial one used to
 * be rejected at startup as a log that had lost entries, so the node did not start.
 */
@Tag("cluster")
class GroupRemovalTest {
  private static final int ENTRY_BYTES = RaftCluster.stable().entryBytesMax();

  @TempDir Path dir;

  /** The Raft directory of a cleanly stopped node with two groups. */
  private Path raftDir;

  private GroupId stays;
  private GroupId leaves;

  private static final class Killed extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  @BeforeEach
  void createReplicas() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      NodeId node = cluster.nodes().getFirst();
      stays = cluster.createGroup();
      leaves = cluster.createGroup();
      for (GroupId group : new GroupId[] {stays, leaves}) {
        cluster.write(group, "before the snapshot");
        cluster.host(node).takeSnapshot(group).join();
        cluster.write(group, "behind it");
      }
      raftDir = cluster.dir(node);
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path each : (Iterable<Path>) all::iterator) {
        Files.copy(each, to.resolve(from.relativize(each).toString()));
      }
    }
  }

  /** Performs the node's startup steps on its directories. */
  private static GroupDirectories open(Path raft, GroupId... leaving) throws IOException {
    GroupDirectories directories = new GroupDirectories(raft, step -> {});
    for (GroupId group : leaving) {
      directories.markForDeletion(group);
    }
    directories.inspect(ENTRY_BYTES);
    return directories;
  }

  private static Path directoryOf(Path raft, GroupId group) {
    return raft.resolve(GroupDirectories.GROUPS_DIRECTORY).resolve(group.toString());
  }

  @Test
  void removalResumesAfterCrashAtAnyStep() throws Exception {
    int kills = 0;
    boolean killed = true;
    while (killed) {
      Path raft = dir.resolve("killed at " + kills);
      copy(raftDir, raft);
      int[] left = {kills};
      GroupDirectories dying =
          new GroupDirectories(
              raft,
              step -> {
                if (left[0]-- == 0) {
                  throw new Killed();
                }
              });
      try {
        dying.markForDeletion(leaves);
        dying.finishRemovals();
        killed = false;
      } catch (Killed e) {
        kills++;
      }
      // Startup must also succeed without knowing that the group was being removed.
      open(raft);
      open(raft, leaves).finishRemovals();
      assertThat(DurableFiles.list(raft.resolve(GroupDirectories.GROUPS_DIRECTORY)))
          .containsExactly(directoryOf(raft, stays));
      assertThat(DurableFiles.list(raft.resolve(GroupDirectories.REMOVED_DIRECTORY))).isEmpty();
    }
    assertThat(kills).as("steps at which it was killed").isGreaterThan(8);
  }

  /** The state left by a version that deleted the files in place, one by one. */
  @Test
  void remainsOfLeavingReplicaAreDeletedUnread() throws Exception {
    try (Stream<Path> log = Files.list(directoryOf(raftDir, leaves).resolve("current"))) {
      for (Path file : (Iterable<Path>) log::iterator) {
        Files.delete(file);
      }
    }
    assertThatThrownBy(() -> open(raftDir)).isInstanceOf(CorruptStorageException.class);
    open(raftDir, leaves);
    assertThat(directoryOf(raftDir, leaves)).doesNotExist();
    assertThat(directoryOf(raftDir, stays)).exists();
  }

  /** Ratis's log may deadlock on close; here the state machine's loop hangs instead. */
  @Test
  void replicaThatHangsOnCloseIsStillRemoved() throws Exception {
    CompletableFuture<Void> held = new CompletableFuture<>();
    try (RaftCluster cluster =
        RaftCluster.ofJournals(dir.resolve("hangs"), 1, RaftCluster.stable())) {
      NodeId node = cluster.nodes().getFirst();
      GroupId group = cluster.createGroup();
      RaftHost host = cluster.host(node);
      Objects.requireNonNull(host.loop(group)).execute(held::join);
      cluster.propose(node, group, "committed, and not applied");
      ShardLog log = cluster.log(node, group);
      await("an entry that waits for the loop")
          .until(() -> log.committedIndex() > log.lastApplied().index());
      host.removeGroup(group, true).get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(cluster.groupDirectory(node, group)).doesNotExist();
      assertThat(cluster.halts()).isEmpty();
    } finally {
      held.complete(null);
    }
  }

  /** A queued snapshot used to recreate the directory. */
  @Test
  void lateSnapshotDoesNotRecreateDirectory() throws Exception {
    GroupDirectories directories = open(raftDir);
    GroupDirectory directory = directories.of(leaves);
    directories.markForDeletion(leaves);
    assertThatThrownBy(
            () -> JournalSnapshot.write(directory.snapshots(), new LogPosition(1, 100), "too late"))
        .isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> directory.fileDeleter().linkUpTo(100))
        .isInstanceOf(NoSuchFileException.class);
    assertThat(directory.root()).doesNotExist();
  }
}
