package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataEntry.ChangeCase;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.statemachine.ids.NodeId;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The metadata leader proposes its changes one at a time and never stalls on a missing outcome. */
class MetadataLeaderTasksTest {
  private static final List<Node> NODES =
      List.of(
          FakeNodes.node("a".repeat(40), "n1", 7300),
          FakeNodes.node("b".repeat(40), "n2", 7301),
          FakeNodes.node("c".repeat(40), "n3", 7302));
  private static final NodeId SELF = new NodeId("a".repeat(40));

  private final FormationPlan plan = BootstrapPlan.plan(NODES, 3, 3, new SecureRandom());
  private final FakeLog log = new FakeLog(SELF);
  private final LeaderHints hints = new LeaderHints();
  private final MetadataGroup group = log.group(new ClusterViews(), hints);
  private final Set<String> dead = new HashSet<>();
  private final MetadataLeaderTasks leaderTasks =
      new MetadataLeaderTasks(
          group,
          hints,
          node -> dead.contains(node.hex()) ? NodeCondition.FAILED : NodeCondition.FIT,
          plan);
  private long now;

  private void tick() {
    now += MetadataLeaderTasks.PERIOD.toNanos();
    leaderTasks.tick(now);
  }

  private void advance(Duration time) {
    now += time.toNanos();
    tick();
  }

  private ChangeCase proposed() throws InvalidProtocolBufferException {
    return MetadataEntry.parseFrom(log.proposed.getLast().entry()).getChangeCase();
  }

  @Test
  void proposalWithoutOutcomeTimesOutAndBarrierFollows() throws Exception {
    tick();
    assertThat(proposed()).isEqualTo(ChangeCase.FORM_CLUSTER);
    Proposal unanswered = log.proposed.getLast();
    tick();
    assertThat(log.proposed).as("one at a time").hasSize(1);

    advance(MetadataLeaderTasks.OUTCOME_TIMEOUT);
    tick();
    assertThat(log.proposed).hasSize(2);
    assertThat(proposed()).isEqualTo(ChangeCase.BARRIER);

    // The proposal was committed after all, before the barrier, so the cluster is already
    // bootstrapped.
    log.apply(unanswered);
    tick();
    assertThat(log.proposed).as("its late outcome is not the barrier's").hasSize(2);
    log.apply(log.proposed.getLast());
    tick();
    assertThat(log.proposed).as("no change is needed").hasSize(2);
  }

  @Test
  void unknownOutcomeIsFollowedByBarrierThenRetry() throws Exception {
    tick();
    log.proposed.getLast().unknown("leadership was lost");
    tick();
    assertThat(proposed()).isEqualTo(ChangeCase.BARRIER);
    log.proposed.getLast().unknown("and again");
    tick();
    assertThat(log.proposed).hasSize(3);
    assertThat(proposed()).isEqualTo(ChangeCase.BARRIER);
    log.apply(log.proposed.getLast());
    tick();
    assertThat(proposed()).isEqualTo(ChangeCase.FORM_CLUSTER);
  }

  /**
   * A new cluster gets initial settings that older clusters lack, and they are not enforced
   * afterward.
   */
  @Test
  void newClusterGetsInitialSettings() throws Exception {
    FormationPlan newest = plan.toBuilder().addAllSettings(BootstrapPlan.INITIAL_SETTINGS).build();
    MetadataLeaderTasks first =
        new MetadataLeaderTasks(group, hints, node -> NodeCondition.FIT, newest);
    first.tick(now += MetadataLeaderTasks.PERIOD.toNanos());
    log.apply(log.proposed.getLast());
    first.tick(now += MetadataLeaderTasks.PERIOD.toNanos());
    assertThat(MetadataEntry.parseFrom(log.proposed.getLast().entry()).getPutSetting())
        .isEqualTo(
            PutSetting.newBuilder()
                .setName("protected-mode")
                .setValue("yes")
                .addMore(PutSetting.newBuilder().setName("flotilla-rebuild-after").setValue("1800"))
                .build());
    log.apply(log.proposed.getLast());
    PutSetting no = PutSetting.newBuilder().setName("protected-mode").setValue("no").build();
    log.apply(MetadataEntry.newBuilder().setPutSetting(no).build());
    int proposed = log.proposed.size();
    first.tick(now += MetadataLeaderTasks.PERIOD.toNanos());
    assertThat(log.proposed).hasSize(proposed);
  }

  @Test
  void rejectedProposalIsRetriedImmediately() throws Exception {
    tick();
    log.proposed.getLast().rejected(Proposal.Rejection.OVERLOADED);
    tick();
    assertThat(log.proposed).hasSize(2);
    assertThat(proposed()).isEqualTo(ChangeCase.FORM_CLUSTER);
  }

  @Test
  void preferredLeadersMoveOnlyAfterGracePeriod() throws Exception {
    log.apply(MetadataEntry.newBuilder().setFormCluster(plan.getCluster()).build());
    tick();
    assertThat(log.proposed).isEmpty();
    dead.add("b".repeat(40));
    tick();
    tick();
    assertThat(log.proposed).as("it may come back").isEmpty();
    advance(Duration.ofSeconds(3));
    assertThat(proposed()).isEqualTo(ChangeCase.PREFER_LEADERS);
    log.apply(log.proposed.getLast());
    assertThat(group.state().getShardsList())
        .noneMatch(s -> s.getPreferredLeader().equals("b".repeat(40)));
  }

  @Test
  void followerProposesNothing() {
    log.leading = false;
    tick();
    assertThat(log.proposed).isEmpty();
  }
}
