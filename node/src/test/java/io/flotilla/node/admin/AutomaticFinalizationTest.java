package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.commands.NodeCommands;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class AutomaticFinalizationTest {
  private static final int OLD = FeatureLevel.NEWEST - 1;

  private final List<MetadataEntry> raised = new ArrayList<>();
  private final MetadataState.Builder state =
      MetadataState.newBuilder()
          .setVersion(42)
          .setFeatureLevel(OLD)
          .addNodes(Node.newBuilder().setId("self").setFeatureLevel(FeatureLevel.NEWEST))
          .addNodes(Node.newBuilder().setId("other").setFeatureLevel(FeatureLevel.NEWEST));
  private LocalStatusResponse other = status(FeatureLevel.NEWEST, Duration.ZERO);
  private boolean leads = true;
  private long nanos;
  private final UpgradeTimer timer = new UpgradeTimer(() -> nanos);
  private final AutomaticFinalization task =
      new AutomaticFinalization(
          timer,
          state::build,
          () -> leads,
          node ->
              node.getId().equals("self") ? status(FeatureLevel.NEWEST, timer.elapsed()) : other,
          raised::add);

  private static LocalStatusResponse status(int level, Duration elapsed) {
    return LocalStatusResponse.newBuilder()
        .setNode(
            NodeStatus.newBuilder()
                .setFeatureLevel(level)
                .setPhase(NodePhase.NODE_PHASE_SERVING)
                .setUptimeSeconds(3600))
        .setUsersVersion(42)
        .setUpgradedSeconds(elapsed.toSeconds())
        .build();
  }

  private void passHours(int hours) {
    timer.observe(state.build());
    for (int hour = 0; hour < hours; hour++) {
      nanos += Duration.ofHours(1).toNanos();
      if (task.hasWork()) {
        task.run();
      }
    }
  }

  private List<String> warnings() {
    return UpgradeTimer.warnings(state.build(), List.of(status(OLD, timer.elapsed())));
  }

  @Test
  void finalizesAfterADayUnlessTheMetadataHasChanged() {
    passHours(23);
    assertThat(raised).isEmpty();
    assertThat(warnings()).singleElement().asString().contains("in 1 h 0 min", "upgrade hold");

    passHours(1);
    assertThat(raised).hasSize(1);
    assertThat(raised.getFirst().getIfVersion()).isEqualTo(42);
    assertThat(raised.getFirst().getRaiseFeatureLevel().getLevel()).isEqualTo(FeatureLevel.NEWEST);
  }

  /** A new command would join the ACL categories that users already have. */
  @Test
  void automaticLevelsAddNoCommand() {
    assertThat(NodeCommands.table(CommandGroups.ALL).all())
        .allMatch(command -> command.isAvailableAt(UpgradeTimer.FIRST_AUTOMATIC_LEVEL));
  }

  @Test
  void rollbackStartsThePeriodAgain() {
    passHours(23);
    state.getNodesBuilder(1).setFeatureLevel(OLD);
    passHours(48);
    assertThat(warnings()).isEmpty();
    state.getNodesBuilder(1).setFeatureLevel(FeatureLevel.NEWEST);
    passHours(23);

    assertThat(raised).isEmpty();
  }

  @Test
  void holdAppliesOnlyToItsLevel() {
    state.addSettingsBuilder().setName("flotilla-upgrade-hold").setValue("" + OLD);
    passHours(100);
    assertThat(raised).isEmpty();
    assertThat(warnings()).singleElement().asString().contains("is held");

    state.getSettingsBuilder(0).setValue("" + (OLD - 1));
    passHours(24);
    assertThat(raised).hasSize(1);
  }

  @Test
  void lowerLevelsAreLeftToTheOperator() {
    state.setFeatureLevel(UpgradeTimer.FIRST_AUTOMATIC_LEVEL - 1);
    passHours(100);

    assertThat(raised).isEmpty();
  }

  @Test
  void waitsForANodeThatIsDownCrashesOrHasNotRegisteredItsRollback() {
    other = LocalStatusResponse.getDefaultInstance();
    passHours(30);
    other = status(OLD, Duration.ZERO);
    passHours(1);
    LocalStatusResponse.Builder upgraded = status(FeatureLevel.NEWEST, Duration.ZERO).toBuilder();
    upgraded.getNodeBuilder().setUptimeSeconds(30);
    other = upgraded.build();
    passHours(1);
    upgraded.getNodeBuilder().setUptimeSeconds(3600).setPhase(NodePhase.NODE_PHASE_LOADING);
    other = upgraded.build();
    passHours(1);

    assertThat(raised).isEmpty();
    assertThat(warnings()).singleElement().asString().contains("once every node has served");
  }

  @Test
  void timeOfANodeThatMissedChangesIsIgnored() {
    other =
        status(FeatureLevel.NEWEST, Duration.ofHours(30)).toBuilder().setUsersVersion(41).build();
    passHours(23);

    assertThat(raised).isEmpty();
  }

  @Test
  void restartedNodeContinuesThePeriodAndOnlyTheLeaderActs() {
    other = status(FeatureLevel.NEWEST, Duration.ofHours(23));
    leads = false;
    passHours(2);
    assertThat(raised).isEmpty();

    leads = true;
    passHours(1);
    assertThat(raised).hasSize(1);
  }
}
