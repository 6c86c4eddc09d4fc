package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.command.UpgradeCommand;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.UpgradeStatus;
import org.junit.jupiter.api.Test;

/** The upgrade status includes the operator's next step. */
final class UpgradeCommandTest {
  private static UpgradeStatus upgrade(int level, int... supported) {
    UpgradeStatus.Builder status = UpgradeStatus.newBuilder().setFeatureLevel(level);
    for (int i = 0; i < supported.length; i++) {
      status
          .setNewestLevel(Math.max(status.getNewestLevel(), supported[i]))
          .addNodes(NodeProgram.newBuilder().setName("n" + (i + 1)).setFeatureLevel(supported[i]));
    }
    return status.build();
  }

  @Test
  void noNextStepAtHighestLevel() {
    assertThat(UpgradeCommand.nextStep(upgrade(2, 2, 2)))
        .isEqualTo("The cluster is at feature level 2, the highest that its nodes support.");
  }

  @Test
  void listsNodesOnOldVersion() {
    assertThat(UpgradeCommand.nextStep(upgrade(1, 2, 1, 1)))
        .contains("can still be rolled back")
        .endsWith("To enable level 2, first upgrade n2, n3.");
  }

  @Test
  void suggestsFinalizeWhenAllNodesSupportLevel() {
    assertThat(UpgradeCommand.nextStep(upgrade(1, 2, 2)))
        .contains("can still be rolled back")
        .contains("`flotilla upgrade finalize`");
  }
}
