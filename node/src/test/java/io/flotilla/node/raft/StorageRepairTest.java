package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A running replica replaces its damaged files from its own state. */
@Tag("cluster")
final class StorageRepairTest {
  private static final String FILLER = "x".repeat(10_000);

  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;
  private NodeId follower;

  @BeforeEach
  void start(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
    group = cluster.createGroup();
    leader = cluster.leader(group);
    follower = cluster.others(leader).getFirst();
  }

  @AfterEach
  void stop() {
    cluster.close();
    assertThat(cluster.halts()).isEmpty();
  }

  private Path file(NodeId node, String directory, String prefix) throws IOException {
    return DurableFiles.list(cluster.groupDirectory(node, group).resolve(directory)).stream()
        .filter(file -> file.getFileName().toString().startsWith(prefix))
        .findFirst()
        .orElseThrow();
  }

  private void assertCatchesUp(NodeId node) {
    cluster.awaitApplied(node, group, cluster.write(group, "after").index());
    assertThat(cluster.journal(node, group).entries())
        .isEqualTo(cluster.journal(cluster.leader(group), group).entries());
  }

  @Test
  void leaderRewritesSnapshotThatFollowerRejectsEvenWithoutQuorum() throws IOException {
    LogPosition end = LaggingReplica.leaveBehind(cluster, group, follower, 60, FILLER);
    cluster.stop(cluster.others(leader).getFirst());
    BitFlips.flipIn(file(leader, "sm", "snapshot."), FILLER);

    cluster.start(follower);

    cluster.awaitApplied(follower, group, end.index());
    assertCatchesUp(follower);
  }

  @Test
  void leaderStepsDownIfItCannotRewriteSnapshot() throws IOException {
    LogPosition end = LaggingReplica.leaveBehind(cluster, group, follower, 60, FILLER);
    Path snapshot = file(leader, "sm", "snapshot.");
    Files.createDirectories(
        cluster.groupDirectory(leader, group).resolve("flotilla/snapshot.new/obstacle"));
    BitFlips.flipIn(snapshot, FILLER); // The leader can notice this before the follower starts.

    cluster.start(follower);

    await()
        .until(
            () -> cluster.status(leader, group),
            now -> now.role() != GroupStatus.Role.LEADER || now.term() > end.term());
    assertThat(cluster.host(leader).scrubber().unrepaired()).containsOnlyKeys(List.of(snapshot));
  }

  @Test
  void leaderReplacesSegmentThatItCannotRead() throws IOException {
    for (int i = 0; i < 60; i++) {
      cluster.write(group, FILLER);
    }
    await().until(() -> cluster.host(leader).evictConsumedSegments() > 0);
    BitFlips.flipIn(file(leader, "current", "log_0-"), FILLER);
    NodeId added = cluster.addNode();
    cluster.start(added).joinEmpty(group).join();

    assertThat(cluster.host(leader).addMembers(group, List.of(cluster.peer(added)), List.of()))
        .succeedsWithin(TestTimeouts.WAIT);

    assertCatchesUp(added);
  }

  /** Each repair must leave a replica that keeps working and can be opened again. */
  @Test
  void scrubRepairsEveryKindOfFileOnLeaderAndFollower() throws IOException {
    for (NodeId node : List.of(follower, leader)) {
      cluster.awaitApplied(node, group, cluster.write(group, FILLER).index());
      cluster.host(node).takeSnapshot(group).join();
      StorageScrubber scrubber = cluster.host(node).scrubber();
      scrubber.scrub().join();
      assertThat(scrubber.found()).isZero();
      assertThat(scrubber.bytesRead()).isGreaterThan(FILLER.length());

      for (Path file :
          List.of(
              file(node, "current", "raft-meta"),
              file(node, "current", "raft-meta.conf"),
              file(node, "sm", "snapshot."),
              file(node, "current", "log_inprogress"))) {
        long before = scrubber.found();
        BitFlips.flip(file, 100);
        await(file.toString())
            .until(() -> {
              scrubber.scrub().join();
              return scrubber.found() == before + 1 && scrubber.unrepaired().isEmpty();
            });
      }

      assertThat(cluster.status(node, group).logFirst()).as("the whole log is purged").isNegative();
      assertCatchesUp(node);
      cluster.stop(node);
      cluster.start(node);
      assertCatchesUp(node);
    }
  }

  @Test
  void scrubFindsNothingWhileSegmentsRollAndArePurged() {
    List<StorageScrubber> scrubbers =
        cluster.nodes().stream().map(node -> cluster.host(node).scrubber()).toList();
    scrubbers.forEach(each -> each.start(Duration.ofMillis(1), Long.MAX_VALUE, scrub -> {}));

    LaggingReplica.leaveBehind(cluster, group, follower, 200, FILLER);

    await().until(() -> cluster.host(leader).scrubber().bytesRead() > 0);
    assertThat(scrubbers).allMatch(each -> each.found() == 0);
  }

  @Test
  void rateLimitDelaysPassButNotRepair() throws IOException {
    cluster.write(group, FILLER);
    cluster.host(leader).takeSnapshot(group).join();
    Path snapshot = file(leader, "sm", "snapshot.");
    StorageScrubber scrubber = cluster.host(leader).scrubber();
    scrubber.start(Duration.ZERO, 1, scrub -> {}); // The pause after the snapshot lasts for hours.
    CompletableFuture<Void> pass = scrubber.scrub();
    await().until(() -> scrubber.bytesRead() > 0);

    BitFlips.flipIn(snapshot, FILLER);
    assertThat(cluster.host(leader).takeSnapshot(group)).succeedsWithin(TestTimeouts.WAIT);

    assertThat(scrubber.found()).isOne();
    assertThat(scrubber.bytesRead()).isEqualTo(Files.size(snapshot));
    assertThat(pass).isNotDone();
  }

  @Test
  void requestedSnapshotReplacesDamagedOneAtSameIndex() throws IOException {
    LogPosition end = cluster.write(group, FILLER);
    cluster.host(leader).takeSnapshot(group).join();
    Path snapshot = file(leader, "sm", "snapshot.");
    byte[] intact = Files.readAllBytes(snapshot);
    BitFlips.flipIn(snapshot, FILLER);

    assertThat(cluster.host(leader).takeSnapshot(group).join()).isEqualTo(end);

    assertThat(snapshot).hasBinaryContent(intact);
  }
}
