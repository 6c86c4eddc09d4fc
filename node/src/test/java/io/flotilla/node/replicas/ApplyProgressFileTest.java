package io.flotilla.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reopening the marker simulates a restart: a process that dies closes nothing either. */
final class ApplyProgressFileTest {
  private static final GroupId GROUP = new GroupId(new UUID(1, 2));

  @TempDir private Path directory = Path.of("");

  private ApplyProgressFile start() throws IOException {
    return ApplyProgressFile.open(directory, GROUP);
  }

  @Test
  void exitBetweenEntriesIsNotReported() throws IOException {
    ApplyProgressFile marker = start();
    assertThat(marker.previousExit()).isNull();
    marker.beginApply(7, 100);
    marker.end();
    assertThat(start().previousExit()).isNull();
  }

  @Test
  void onlySecondCrashAtSameEntrySuggestsSkipping() throws IOException {
    start().beginApply(7, 99);
    start().beginApply(7, 100);
    ApplyProgressFile marker = start();
    assertThat(marker.previousExit())
        .contains("entry " + GROUP + "/7/100", "-Xmx")
        .doesNotContain("skip-entries");

    marker.beginApply(7, 1);
    marker.end();
    marker.beginApply(7, 100);
    assertThat(start().previousExit())
        .contains("-Xmx", "raft.skip-entries: [\"" + GROUP + "/7/100\"]");
    assertThat(start().previousExit()).isNull();
  }

  @Test
  void skippingIsNeverSuggestedForSnapshot() throws IOException {
    start().beginSnapshotLoad(7, 100);
    start().beginSnapshotLoad(7, 100);
    assertThat(start().previousExit()).contains("snapshot", "-Xmx").doesNotContain("skip-entries");
  }

  @Test
  void damagedFileIsIgnored() throws IOException {
    Files.writeString(directory.resolve(GROUP.toString()), "junk");
    assertThat(start().previousExit()).isNull();
  }
}
