package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import org.junit.jupiter.api.Test;

final class ArchiveRegistryTest {
  private final ArchiveRegistry registry = new ArchiveRegistry(new ApplyResultFactory());

  static ArchiveConfig config(long revision, long generation) {
    return ArchiveConfig.newBuilder()
        .setRevision(revision)
        .setGeneration(generation)
        .setEnabled(true)
        .setUrl("/archive")
        .setBaseEveryMillis(3)
        .setUploadEveryMillis(2)
        .setRetainMillis(4)
        .build();
  }

  @Test
  void onlyTheNextRevisionApplies() {
    assertThat(registry.put(1, config(1, 7), 4)).isInstanceOf(ApplyResult.Applied.class);
    assertThat(registry.put(2, config(1, 7), 4)).isInstanceOf(ApplyResult.Already.class);
    assertThat(registry.put(3, config(1, 8), 4)).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(registry.put(4, config(3, 8), 4)).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(registry.put(5, config(2, 6), 4)).isInstanceOf(ApplyResult.Conflict.class);

    assertThat(saved().getArchive()).isEqualTo(config(1, 7));
  }

  @Test
  void rejectedConfigurationLeavesTheStateOfEarlierLevels() {
    assertThat(registry.put(1, config(1, 7), 3)).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(registry.put(2, config(1, 0), 4)).isInstanceOf(ApplyResult.Invalid.class);

    assertThat(saved().hasArchive()).isFalse();
  }

  private MetadataState saved() {
    MetadataState.Builder state = MetadataState.newBuilder();
    registry.save(state);
    return state.build();
  }
}
