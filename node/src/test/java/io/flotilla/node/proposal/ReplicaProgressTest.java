package io.flotilla.node.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.proposal.ProgressReport.Progress;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Why: these reports decide which replicas clients read, what WAIT says, and who pays for fresh
 * replicas.
 */
final class ReplicaProgressTest implements ReplicaProgress.Peers {
  private static final GroupId GROUP = new GroupId(new UUID(1, 1));
  private static final NodeId SELF = new NodeId("a".repeat(40));
  private static final NodeId OTHER = new NodeId("b".repeat(40));

  private long nanos;
  private boolean otherIsOld;
  private final List<ProgressReport> sent = new ArrayList<>();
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
  void aReplicaHasCaughtUpAtWhatItsLeaderFirstReported() {
    apply(5);
    assertThat(local.hasCaughtUp()).as("with all that it knows to be committed").isFalse();
    hear(new Progress(9, true, true, false));
    apply(8);
    assertThat(local.hasCaughtUp()).isFalse();
    hear(new Progress(20, true, true, false));
    apply(9);
    assertThat(local.hasCaughtUp()).isTrue();
  }

  @Test
  void nobodyWaitsForReportsOfAnOldProgram() {
    otherIsOld = true;
    apply(5);
    assertThat(local.hasCaughtUp()).isTrue();
    assertThat(progress.hasCaughtUp(OTHER, GROUP)).isTrue();
  }

  @Test
  void onlyAReplicaThatIsReadWantsHurry() {
    hear(new Progress(1, true, true, false));
    apply(1);
    assertThat(sent.getLast().replicas().values()).noneMatch(Progress::wantsHurry);
    local.read();
    assertThat(sent.getLast().replicas().values()).anyMatch(Progress::wantsHurry);
    apply(2);
    nanos += TimeUnit.HOURS.toNanos(1);
    apply(3);
    assertThat(sent.getLast().replicas().values()).noneMatch(Progress::wantsHurry);
  }

  @Test
  void whoHasNotAppliedIsHurriedAndWhoIsLostIsNotCounted() {
    log.lead(2);
    hear(new Progress(6, false, true, false));
    assertThat(local.othersShowing(6)).isOne();
    assertThat(log.hurried).isEmpty();
    assertThat(local.othersShowing(7)).isZero();
    assertThat(log.hurried).containsExactly(OTHER);
    assertThat(sent.getLast().wantsAnswer()).isTrue();
    progress.lost(OTHER);
    assertThat(local.othersShowing(6)).isZero();
    assertThat(progress.hasCaughtUp(OTHER, GROUP)).isFalse();
  }

  /** A leadership that went to it would serve nobody for as long as it replays its log. */
  @Test
  void aReplicaThatStillReplaysIsTheLastToLead() {
    NodeId third = new NodeId("c".repeat(40));
    progress.heard(
        third, new ProgressReport(false, Map.of(GROUP, new Progress(90, false, true, false))));
    hear(new Progress(3, false, false, true));
    assertThat(progress.caughtUpFirst(List.of(OTHER, third), GROUP)).containsExactly(third, OTHER);
    hear(new Progress(90, false, true, false));
    assertThat(progress.caughtUpFirst(List.of(OTHER, third), GROUP)).containsExactly(OTHER, third);
  }

  private void apply(long index) {
    log.committed = index;
    log.applied = new LogPosition(1, index);
    progress.tick(nanos);
  }

  private void hear(Progress other) {
    progress.heard(OTHER, new ProgressReport(false, Map.of(GROUP, other)));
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
