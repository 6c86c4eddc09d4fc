package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.proposal.ShardLog;
import io.flotilla.statemachine.metadata.NodeId;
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
 * A replica that is removed is there as a whole or not at all, wherever the process ends: half of
 * one was refused at the next start as a log that had lost entries, and the node with it.
 */
@Tag("cluster")
class GroupRemovalTest {
  private static final int ENTRY_BYTES = RaftCluster.stable().entryBytesMax();

  @TempDir Path dir;

  /** A node's Raft directory with two groups, closed in order. */
  private Path whole;

  private GroupId stays;
  private GroupId leaves;

  private static final class Killed extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  @BeforeEach
  void makeReplicas() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      NodeId node = cluster.nodes().getFirst();
      stays = cluster.createGroup();
      leaves = cluster.createGroup();
      for (GroupId group : new GroupId[] {stays, leaves}) {
        cluster.write(group, "before the snapshot");
        cluster.host(node).takeSnapshot(group).join();
        cluster.write(group, "behind it");
      }
      whole = cluster.dir(node);
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path each : (Iterable<Path>) all::iterator) {
        Files.copy(each, to.resolve(from.relativize(each).toString()));
      }
    }
  }

  /** What a node does with its folders before it opens any. */
  private static GroupFolders open(Path raft, GroupId... leaving) throws IOException {
    GroupFolders folders = new GroupFolders(raft, step -> {});
    for (GroupId group : leaving) {
      folders.takeAway(group);
    }
    folders.inspect(ENTRY_BYTES);
    return folders;
  }

  private static Path folderOf(Path raft, GroupId group) {
    return raft.resolve(RatisSettings.GROUPS_FOLDER).resolve(group.toString());
  }

  @Test
  void killedAtEachStepItGoesOnAtTheNextStart() throws Exception {
    int kills = 0;
    boolean killed = true;
    while (killed) {
      Path raft = dir.resolve("killed at " + kills);
      copy(whole, raft);
      int[] left = {kills};
      GroupFolders ending =
          new GroupFolders(
              raft,
              step -> {
                if (left[0]-- == 0) {
                  throw new Killed();
                }
              });
      try {
        ending.takeAway(leaves);
        ending.finishRemovals();
        killed = false;
      } catch (Killed e) {
        kills++;
      }
      // Also where it is not known that the group was being removed.
      open(raft);
      open(raft, leaves).finishRemovals();
      assertThat(Disk.list(raft.resolve(RatisSettings.GROUPS_FOLDER)))
          .containsExactly(folderOf(raft, stays));
      assertThat(Disk.list(raft.resolve(RatisSettings.REMOVED_FOLDER))).isEmpty();
    }
    assertThat(kills).as("steps at which it was killed").isGreaterThan(8);
  }

  /** As it was left by a program that deleted file by file in place. */
  @Test
  void theRemainsOfAReplicaThatWasLeavingAreRemovedUnread() throws Exception {
    try (Stream<Path> log = Files.list(folderOf(whole, leaves).resolve("current"))) {
      for (Path file : (Iterable<Path>) log::iterator) {
        Files.delete(file);
      }
    }
    assertThatThrownBy(() -> open(whole)).isInstanceOf(UntrustedDataException.class);
    open(whole, leaves);
    assertThat(folderOf(whole, leaves)).doesNotExist();
    assertThat(folderOf(whole, stays)).exists();
  }

  /** Ratis' log may wait for itself for ever when it is closed; here the machine's loop does. */
  @Test
  void aReplicaThatDoesNotCloseIsRemovedAllTheSame() throws Exception {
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
      assertThat(cluster.folder(node, group)).doesNotExist();
      assertThat(cluster.halts()).isEmpty();
    } finally {
      held.complete(null);
    }
  }

  /** One that waited for its turn to be written made the folder again. */
  @Test
  void aSnapshotThatComesLateDoesNotBringTheFolderBack() throws Exception {
    GroupFolders folders = open(whole);
    GroupFolder folder = folders.of(leaves);
    folders.takeAway(leaves);
    assertThatThrownBy(
            () -> JournalCut.write(folder.snapshots(), new LogPosition(1, 100), "too late"))
        .isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> folder.spentSegments().keep(100))
        .isInstanceOf(NoSuchFileException.class);
    assertThat(folder.root()).doesNotExist();
  }
}
