package io.flotilla.node.raft;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A replica with two snapshots, which would keep all of its 2 MB of log by their number. */
final class RetainedFilesTest {
  private static final long PRESERVED_BYTES = 1 << 20;
  private static final int ENTRIES = 100;

  private final RaftSettings settings =
      RaftCluster.quick().withPreservedEntries(2000).withPreservedBytes(PRESERVED_BYTES);
  private final RaftCluster cluster;
  private final NodeId node;
  private final GroupId group;

  RetainedFilesTest(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 1, settings);
    node = cluster.nodes().getFirst();
    group = cluster.createGroup();
    for (int i = 1; i <= ENTRIES; i++) {
      cluster.write(group, "x".repeat(20_000));
      if (i % (ENTRIES / 2) == 0) {
        requireNonNull(cluster.host(node).replica(group)).snapshots().request().join();
      }
    }
  }

  @AfterEach
  void stop() {
    cluster.close();
    assertThat(cluster.halts()).isEmpty();
  }

  private long logBytes() {
    return cluster.host(node).files(group).logBytes();
  }

  private void restart() throws IOException {
    cluster.stop(node);
    cluster.start(node);
    cluster.awaitApplied(node, group, cluster.write(group, "later").index());
  }

  @Test
  void recentEntriesAreLimitedInBytes() throws IOException {
    await().until(() -> logBytes() <= PRESERVED_BYTES);

    assertThat(logBytes()).isGreaterThan(PRESERVED_BYTES - 2 * settings.segmentBytes());
    assertThat(cluster.snapshots(node, group).named()).hasSize(SnapshotFiles.RETAINED);
  }

  @ParameterizedTest
  @CsvSource({"NEARLY_LOW,false", "NEARLY_LOW,true", "LOW,false", "LOW,true"})
  void lowDiskKeepsOnlyTheLatestSnapshotAndTheOpenSegment(DiskSpace space, boolean restarts)
      throws IOException {
    if (restarts) {
      restart();
    }

    await()
        .untilAsserted(() -> {
          cluster.host(node).setDiskSpace(space);
          assertThat(logBytes()).isLessThan(settings.segmentBytes() + settings.entryBytesMax());
          assertThat(cluster.snapshots(node, group).named()).hasSize(1);
        });

    restart();
    assertThat(cluster.journal(node, group).entries()).hasSize(ENTRIES + (restarts ? 2 : 1));
  }
}
