package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.UpdateNode;
import org.junit.jupiter.api.Test;

/**
 * The master that Sentinel clients are sent to changes by compare-and-set, from feature level 3.
 */
final class NamedMasterTest {
  private final MetadataStateMachine machine = new MetadataStateMachine();
  private long index;

  private ApplyResult apply(MetadataEntry entry) {
    MetadataState before = machine.state();
    ApplyResult result = machine.apply(++index, entry);
    MetadataInvariants.checkStep(before, machine.state());
    assertThat(MetadataStateMachine.of(machine.state()).state()).isEqualTo(machine.state());
    return result;
  }

  @Test
  void firstOfTwoConcurrentProposalsWins() {
    apply(Clusters.formPlain(3));

    assertThat(apply(Clusters.nameMaster(1, 0))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(Clusters.nameMaster(1, 0))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(Clusters.nameMaster(2, 0))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(Clusters.nameMaster(2, 1))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(machine.state().getNamedMaster().getNode()).isEqualTo(Clusters.nodeId(2));
    assertThat(machine.epoch()).as("the epoch that cluster clients see").isEqualTo(1);
  }

  @Test
  void masterMustBeAMemberWithAPlainPort() {
    apply(Clusters.formPlain(3));
    Node.Builder withoutPlain = Clusters.node(1, true).toBuilder().setFeatureLevel(3);
    apply(
        MetadataEntry.newBuilder()
            .setUpdateNode(UpdateNode.newBuilder().setNode(withoutPlain))
            .build());

    assertThat(apply(Clusters.nameMaster(1, 0))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(Clusters.nameMaster(9, 0))).isInstanceOf(ApplyResult.Conflict.class);
  }

  @Test
  void noMasterIsNamedBelowLevel3() {
    apply(Clusters.formPlain(2));

    assertThat(apply(Clusters.nameMaster(1, 0))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.state().hasNamedMaster()).isFalse();
  }
}
