package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.MetadataState;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A recovered metadata log must not reuse an index that a shard has seen. */
final class RecoveredVersionsTest {
  private static final long LAST_INDEX = 20;
  private static final MetadataState STATE =
      MetadataState.newBuilder().setVersion(15).setSettingsVersion(10).build();

  @Test
  void metadataAheadOfTheShardsIsLeftAlone() {
    assertThat(new RecoveredVersions(9, 0, LAST_INDEX).renumber(STATE, LAST_INDEX)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    // The shards' settings, libraries and migration; the new state's three versions.
    "30,  0,  0,   31, 31,  0",
    "10,  0,  0,   21, 21,  0",
    " 9, 40,  0,   41, 10, 41",
    " 9,  0, 50,   51, 10,  0"
  })
  void logContinuesAboveWhatTheShardsHaveSeen(
      long settings,
      long libraries,
      long migration,
      long version,
      long newSettings,
      long newLibraries) {
    assertThat(new RecoveredVersions(settings, libraries, migration).renumber(STATE, LAST_INDEX))
        .contains(
            MetadataState.newBuilder()
                .setVersion(version)
                .setSettingsVersion(newSettings)
                .setLibrariesVersion(newLibraries)
                .build());
  }
}
