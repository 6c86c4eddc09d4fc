package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A follower's log and configuration when entries are replaced or repeated, or a snapshot arrives.
 */
@Tag("cluster")
final class FollowerLogTest {
  private static final GroupId GROUP = ScriptedLog.GROUP;
  private static final long SNAPSHOT = 5;

  private RaftCluster cluster;
  private NodeId follower;
  private NodeId other;
  private List<NodeId> voters;
  private ScriptedLog first;

  @BeforeEach
  void start(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 2, RaftCluster.stable());
    follower = cluster.nodes().getFirst();
    other = cluster.nodes().getLast();
    cluster.firewall().isolate(follower, List.of(other));
    NodeId leader = cluster.addNode();
    voters = cluster.nodes();
    for (NodeId node : List.of(follower, other)) {
      cluster.host(node).createGroup(GROUP, cluster.voters(voters).voters(), List.of()).join();
    }
    first = new ScriptedLog(cluster, leader).voters(voters);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void leaderWithQueuedTruncationDoesNotCountItsOwnDisk() throws IOException {
    first.noOps(10).deliver(follower, 0, 10);
    ScriptedLog second = first.successor(0).voters(voters);
    second.deliver(other, 0, 1);
    cluster.stop(follower);

    try (StalledDisk disk = new StalledDisk(follower)) {
      cluster.start(follower);
      var unused = second.send(follower, 1, 1);
      cluster.firewall().heal();
      cluster.firewall().block(other, follower); // so that the follower wins
      await("the new leader's first entry on the other disk")
          .ignoreExceptions()
          .until(() -> cluster.status(other, GROUP).flushed() >= 2);

      await("no commit with a single copy")
          .during(Duration.ofSeconds(1))
          .failFast(() -> cluster.status(follower, GROUP).committed() >= 2)
          .until(() -> cluster.status(follower, GROUP).flushed() == 0);
      disk.resume();
    }
    cluster.awaitApplied(other, GROUP, cluster.write(GROUP, "on both disks").index());
  }

  @Test
  void repeatedAppendKeepsLaterConfiguration() throws IOException {
    NodeId added = cluster.addNode();
    first.noOps(3).voters(cluster.nodes()).deliver(follower, 0, 4);

    first.deliver(follower, 1, 2);

    assertThat(cluster.log(follower, GROUP).voters().current()).contains(added);
  }

  @Test
  void conflictingAppendDiscardsLaterConfiguration() throws IOException {
    NodeId added = cluster.addNode();
    first.noOps(3).voters(cluster.nodes()).deliver(follower, 0, 4);

    first.successor(1).noOps(1).deliver(follower, 1, 2);

    assertThat(cluster.log(follower, GROUP).voters().current()).doesNotContain(added);
  }

  @Test
  void snapshotConfigurationSurvivesEarlierAppends() throws Exception {
    NodeId added = cluster.addNode();
    Path snapshot = snapshotOf(first.noOps(7).voters(cluster.nodes()));
    first.install(follower, snapshot, SNAPSHOT);

    first.deliver(follower, SNAPSHOT + 1, SNAPSHOT + 1);

    assertThat(cluster.log(follower, GROUP).voters().current()).contains(added);
  }

  @ParameterizedTest(name = "configuration at index {0}")
  @ValueSource(ints = {7, 8}) // at the log's next index, and beyond it
  void supersededSnapshotConfigurationDoesNotReturnAtStartup(int index) throws Exception {
    NodeId added = cluster.addNode();
    first.install(follower, snapshotOf(first.noOps(index - 1).voters(cluster.nodes())), SNAPSHOT);
    first.successor(SNAPSHOT).voters(voters).deliver(follower, SNAPSHOT + 1, SNAPSHOT + 1);

    cluster.stop(follower);
    cluster.start(follower);

    assertThat(cluster.log(follower, GROUP).voters().current()).doesNotContain(added);
  }

  /** A crash can occur after the snapshot is installed and before the log is discarded. */
  @ParameterizedTest(name = "stale entries up to {0}, crash: {1}")
  @CsvSource({"3, false", "5, false", "9, false", "3, true", "5, true", "9, true"})
  void snapshotReplacesStaleLog(int last, boolean crash) throws Exception {
    first.noOps(last).deliver(follower, 0, last);
    ScriptedLog second = first.successor(0).voters(voters).noOps(5);
    Path snapshot = snapshotOf(second);

    if (crash) {
      restartWith(snapshot);
    } else {
      second.install(follower, snapshot, SNAPSHOT);
    }

    second.deliver(follower, SNAPSHOT + 1, SNAPSHOT + 1);
    assertLogSurvivesARestart(SNAPSHOT + 1, SNAPSHOT + 1);
  }

  /** Releases without the check continued the log after the stale entries. */
  @Test
  void startupDiscardsStaleEntriesUnderSnapshotAndKeepsLaterOnes() throws Exception {
    first.noOps(5).deliver(follower, 0, SNAPSHOT);
    first.successor(SNAPSHOT).noOps(2).deliver(follower, SNAPSHOT + 1, SNAPSHOT + 2);

    restartWith(snapshotOf(first.successor(0).voters(voters).noOps(4)));

    assertLogSurvivesARestart(SNAPSHOT + 1, SNAPSHOT + 2);
  }

  @Test
  void startupDiscardsLaterEntriesWithTermBelowSnapshotTerm() throws Exception {
    first.noOps(5).deliver(follower, 0, SNAPSHOT);
    first.successor(SNAPSHOT).noOps(2).deliver(follower, SNAPSHOT + 1, SNAPSHOT + 2);

    restartWith(snapshotOf(first.successor(0).successor(0).voters(voters).noOps(4)));

    assertThat(cluster.status(follower, GROUP).logLast()).isEqualTo(SNAPSHOT);
  }

  @Test
  void snapshotIsNotInstalledIfStaleLogCannotBeTruncated() throws Exception {
    first.noOps(9).deliver(follower, 0, 9);
    ScriptedLog second = first.successor(0).voters(voters).noOps(4);
    Path snapshot = snapshotOf(second);
    Path segment = cluster.groupDirectory(follower, GROUP).resolve("current/log_inprogress_0");
    Files.delete(segment);
    Files.createDirectory(segment);

    assertThatThrownBy(() -> second.install(follower, snapshot, SNAPSHOT))
        .hasRootCauseInstanceOf(IOException.class);
  }

  @Test
  void matchingLogContinuesAfterSnapshot() throws Exception {
    first.noOps(9).deliver(follower, 0, 8);

    first.install(follower, snapshotOf(first), SNAPSHOT);

    first.deliver(follower, 9, 9);
    assertLogSurvivesARestart(0, 9);
  }

  /** Ratis then deletes the old snapshots, purges the log and acknowledges the new snapshot. */
  @Test
  void snapshotInstallFsyncsItsRenames() throws Exception {
    Path snapshot = snapshotOf(first.noOps(5));

    try (RecordedFsyncs fsyncs = new RecordedFsyncs()) {
      first.install(follower, snapshot, SNAPSHOT);

      assertThat(fsyncs.within("finalizeSnapshot"))
          .contains(cluster.groupDirectory(follower, GROUP));
    }
  }

  /** The process may have exited between the renames and their fsync. */
  @Test
  void startupFsyncsInterruptedInstallThatItCompletes() throws Exception {
    first.install(follower, snapshotOf(first.noOps(5)), SNAPSHOT);
    Path root = cluster.groupDirectory(follower, GROUP);
    cluster.stop(follower);
    Path previous = Files.createDirectory(root.resolve("sm.tmp1"));

    try (RecordedFsyncs fsyncs = new RecordedFsyncs()) {
      cluster.start(follower);

      assertThat(fsyncs.within("finishInterruptedInstall")).contains(root);
    }
    assertThat(previous).doesNotExist();
  }

  private Path snapshotOf(ScriptedLog log) throws IOException {
    log.commit(SNAPSHOT).deliver(other, 0, SNAPSHOT);
    cluster.awaitApplied(other, GROUP, SNAPSHOT);
    cluster.host(other).takeSnapshot(GROUP).join();
    return cluster.snapshots(other, GROUP).named().getFirst().file();
  }

  private void restartWith(Path snapshot) throws IOException {
    Path directory = cluster.snapshots(follower, GROUP).directory();
    cluster.stop(follower);
    Files.copy(snapshot, Files.createDirectories(directory).resolve(snapshot.getFileName()));
    cluster.start(follower);
  }

  private void assertLogSurvivesARestart(long firstIndex, long lastIndex) throws IOException {
    assertLog(firstIndex, lastIndex);
    cluster.stop(follower);
    cluster.start(follower);
    assertLog(firstIndex, lastIndex);
    assertThat(cluster.halts()).isEmpty();
  }

  private void assertLog(long firstIndex, long lastIndex) {
    assertThat(cluster.status(follower, GROUP))
        .returns(firstIndex, GroupStatus::logFirst)
        .returns(lastIndex, GroupStatus::logLast);
  }
}
