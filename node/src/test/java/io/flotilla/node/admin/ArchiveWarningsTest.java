package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.nodes.LocalStatusResponse;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ArchiveWarningsTest {
  private static LocalStatusResponse lagging(long millis) {
    return LocalStatusResponse.newBuilder().setArchiveLagMillis(millis).build();
  }

  @Test
  void warnsOfTheLargestLagAboveFiveMinutes() {
    assertThat(ArchiveWarnings.of(List.of(lagging(0), lagging(300_000)))).isEmpty();
    assertThat(ArchiveWarnings.of(List.of(lagging(0), lagging(420_000))))
        .singleElement()
        .asString()
        .contains("last 7 minutes", "flotilla archive status");
  }
}
