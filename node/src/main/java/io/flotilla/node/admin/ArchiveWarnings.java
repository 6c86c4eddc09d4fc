package io.flotilla.node.admin;

import io.flotilla.node.archive.ArchiveConfigs;
import io.flotilla.proto.nodes.LocalStatusResponse;
import java.time.Duration;
import java.util.Collection;
import java.util.List;

/** Warns of an archive that lags. That does not affect the cluster's health or readiness. */
final class ArchiveWarnings {
  private ArchiveWarnings() {}

  static List<String> of(Collection<LocalStatusResponse> nodes) {
    Duration lag =
        Duration.ofMillis(
            nodes.stream().mapToLong(LocalStatusResponse::getArchiveLagMillis).max().orElse(0));
    return lag.compareTo(ArchiveConfigs.MAX_LAG) <= 0
        ? List.of()
        : List.of(
            "the writes of the last "
                + lag.toMinutes()
                + " minutes are not recoverable from the archive: see \"flotilla archive status\"");
  }
}
