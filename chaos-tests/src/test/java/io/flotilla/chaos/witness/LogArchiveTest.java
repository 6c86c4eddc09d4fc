package io.flotilla.chaos.witness;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Attributing a file to the wrong group would make valid reads appear impossible. */
final class LogArchiveTest {
  private static final String GROUP = "0b7743ba-9696-dc99-56d9-87e3e786a054";

  @ParameterizedTest
  @ValueSource(strings = {"groups/%s/current", "groups/%s/flotilla/spent", "removed/%s.1/current"})
  void groupIsDerivedFromAnyLocation(String directory) {
    assertThat(LogArchive.groupOf(Path.of("data/raft", directory.formatted(GROUP), "log_1-24")))
        .isEqualTo(GROUP);
  }
}
