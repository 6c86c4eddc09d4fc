package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.readindex.ProgressReport;
import io.flotilla.node.shard.readindex.ProgressReport.Progress;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Progress reports determine which replicas clients read from, what WAIT returns, and which
 * replicas get eager commits.
 */
final class ReplicaProgressTest implements ReplicaProgress.Peers {
  private static final GroupId GROUP = new GroupId(new UUID(1, 1));
  private static final NodeId SELF = new NodeId("a".repeat(40));
  private static final NodeId OTHER = new NodeId("b".repeat(40));

  private long nanos;
  private boolean otherIsOld;
  private final List<ProgressReport> sent = new CopyOnWriteArrayList<>();
  private final ScriptedLog log = new ScriptedLog(GROUP, SELF);
  private final ReplicaProgress progress = new ReplicaProgress(() -> nanos);
  private final ReplicaProgress.Local local = progress.open(log);

  @BeforeEach
  void follow() {
    progress.connect(this);
    log.hint = new LeaderHint(1, OTHER);
    log.voters = new ShardLog.Voters(Set.of(SELF, OTHER), Set.of());
  }

  @Test
  void followerAppliesInBatchesOnlyWhileNobodyWaitsForIt() {
    Map<GroupId, ProgressReport.Progress> leading =
        Map.of(GROUP, new ProgressReport.Progress(5, true, true, false));
    progress.tick(nanos);
    assertThat(log.batchedApply).as("while catching up").isFalse();
    progress.onReport(OTHER, new ProgressReport(false, leading));
    apply(5);
    progress.tick(nanos);
    assertThat(log.batchedApply).isTrue();

    progress.onReport(OTHER, new ProgressReport(true, leading));
    assertThat(log.batchedApply).as("after WAIT on the leader").isFalse();
    progress.tick(nanos);
    assertThat(log.batchedApply).isFalse();
    nanos += TimeUnit.MINUTES.toNanos(1);
    progress.tick(nanos);
    assertThat(log.batchedApply).isTrue();

    local.read();
    assertThat(log.batchedApply).as("after a read").isFalse();
    progress.tick(nanos);
    assertThat(log.batchedApply).isFalse();
  }

  @Test
  void concurrentTickDoesNotResumeBatchingAfterRead() throws InterruptedException {
    progress.onReport(
        OTHER, new ProgressReport(false, Map.of(GROUP, new Progress(5, true, true, false))));
    apply(5);
    Thread reader = new Thread(local::read);
    log.beforeBatchingStarts =
        () -> {
          reader.start();
          await().until(() -> !reader.isAlive() || reader.getState() == Thread.State.BLOCKED);
        };
    progress.tick(nanos);
    reader.join();
    assertThat(reader.getState()).isEqualTo(Thread.State.TERMINATED);
    assertThat(log.batchedApply).isFalse();
  }

  @Test
  void replicaCatchesUpAtFirstReportedLeaderIndex() {
    apply(5);
    assertThat(local.hasCaughtUp())
        .as("after applying everything that it knows to be committed")
        .isFalse();
    receive(new Progress(9, true, true, false));
    apply(8);
    assertThat(local.hasCaughtUp()).isFalse();
    receive(new Progress(20, true, true, false));
    apply(9);
    assertThat(local.hasCaughtUp()).isTrue();
  }

  @Test
  void doesNotWaitForReportsFromOldVersion() {
    otherIsOld = true;
    apply(5);
    assertThat(local.hasCaughtUp()).isTrue();
    assertThat(progress.hasCaughtUp(OTHER, GROUP)).isTrue();
  }

  @Test
  void onlyReplicaServingReadsWantsEagerCommits() {
    receive(new Progress(1, true, true, false));
    apply(1);
    assertThat(sent.getLast().replicas().values()).noneMatch(Progress::wantsEagerCommits);
    local.read();
    assertThat(sent.getLast().replicas().values()).anyMatch(Progress::wantsEagerCommits);
    apply(2);
    nanos += TimeUnit.HOURS.toNanos(1);
    apply(3);
    assertThat(sent.getLast().replicas().values()).noneMatch(Progress::wantsEagerCommits);
  }

  @Test
  void laggingReplicaGetsEagerCommitsAndDisconnectedOneIsNotCounted() {
    log.lead(2);
    receive(new Progress(6, false, true, false));
    assertThat(local.othersApplied(6)).isOne();
    assertThat(log.eagerFollowers).isEmpty();
    assertThat(local.othersApplied(7)).isZero();
    assertThat(log.eagerFollowers).containsExactly(OTHER);
    assertThat(sent.getLast().wantsResponse()).isTrue();
    progress.onDisconnected(OTHER);
    assertThat(local.othersApplied(6)).isZero();
    assertThat(progress.hasCaughtUp(OTHER, GROUP)).isFalse();
  }

  /** As the leader it could serve no client until it has replayed its log. */
  @Test
  void replayingReplicaOfAnotherNodeHasNotCaughtUp() {
    receive(new Progress(3, false, false, true));
    assertThat(progress.hasCaughtUp(OTHER, GROUP)).isFalse();
    receive(new Progress(90, false, true, false));
    assertThat(progress.hasCaughtUp(OTHER, GROUP)).isTrue();
  }

  private void apply(long index) {
    log.committed = index;
    log.applied = new LogPosition(1, index);
    progress.tick(nanos);
  }

  private void receive(Progress other) {
    progress.onReport(OTHER, new ProgressReport(false, Map.of(GROUP, other)));
  }

  @Override
  public void send(NodeId to, ProgressReport report) {
    sent.add(report);
  }

  @Override
  public void broadcast(ProgressReport report) {
    sent.add(report);
  }

  @Override
  public boolean neverReports(NodeId node) {
    return otherIsOld;
  }
}
