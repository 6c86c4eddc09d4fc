package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.LocalMetadata;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.FeatureLevel;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** A node updates its record correctly while it replays old metadata. */
final class NodeRegistrationTest {
  @AutoClose private final LocalMetadata metadata = new LocalMetadata();

  @Test
  void stateFromBeforeAnUpgradeDoesNotRemoveThePlainAddress() {
    metadata.log.applies = true;
    MetadataState.Builder old =
        metadata.group.state().toBuilder().setFeatureLevel(FeatureLevel.FIRST);
    old.getNodesBuilder(0).setFeatureLevel(FeatureLevel.FIRST).clearPlain();

    new NodeRegistration(metadata.self)
        .register(metadata.client, old.build(), FeatureLevel.NEWEST, /* draining= */ true);

    assertThat(metadata.group.state().getNodes(0).getDraining()).isTrue();
    assertThat(metadata.group.state().getNodes(0).getPlain()).isEqualTo(metadata.self.getPlain());
  }
}
