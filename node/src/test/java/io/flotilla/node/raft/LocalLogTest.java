package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.SegmentFile;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A replica whose snapshot covers several segments that an archive still needs. */
final class LocalLogTest {
  private final RaftCluster cluster;
  private final NodeId node;
  private final GroupId group;
  private final List<Long> written = new ArrayList<>();

  LocalLogTest(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.quick());
    cluster.retainFrom(0);
    node = cluster.nodes().getFirst();
    group = cluster.createGroup();
    for (int i = 0; i < 50; i++) {
      written.add(cluster.write(group, "x".repeat(20_000)).index());
    }
    replica().snapshots().request().join();
    await().atMost(TestTimeouts.WAIT).until(() -> log().purgeableFrom(0).entries() > 30);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private Replica replica() {
    return Objects.requireNonNull(cluster.host(node).replica(group));
  }

  private LocalLog log() throws IOException {
    return cluster.host(node).localLog(group);
  }

  private List<Long> readFrom(long first) throws IOException {
    List<Long> indexes = new ArrayList<>();
    log().read(first, written.getLast(), (term, index, data) -> data == null || indexes.add(index));
    return indexes;
  }

  private void restart() throws IOException {
    cluster.stop(node);
    cluster.start(node);
    cluster.awaitApplied(node, group, written.getLast());
  }

  private void releaseBefore(long index, long purgedIndex) {
    cluster.retainFrom(index);
    await()
        .atMost(TestTimeouts.WAIT)
        .until(() -> {
          cluster.host(node).purgeReleased(group);
          return !log().contains(purgedIndex);
        });
  }

  @Test
  void retainedEntriesSurviveRestartsAndAFullDiskUntilTheyAreReleased() throws IOException {
    cluster.host(node).setDiskSpace(DiskSpace.LOW);
    restart();
    assertThat(readFrom(0)).isEqualTo(written);

    releaseBefore(written.get(25), 0);
    assertThat(readFrom(written.get(25))).isEqualTo(written.subList(25, 50));

    releaseBefore(Long.MAX_VALUE, written.get(25));
    restart();
    assertThatThrownBy(() -> readFrom(written.get(25))).hasMessageContaining("was purged");
    assertThat(cluster.write(group, "later").index()).isGreaterThan(written.getLast());
    assertThat(cluster.halts()).isEmpty();
  }

  @Test
  void damagedSegmentIsPurgedSoThatAnotherReplicaIsAskedForIt() throws IOException {
    SegmentFile oldest =
        SegmentFile.list(cluster.host(node).directory(replica())).stream()
            .min(Comparator.comparingLong(SegmentFile::first))
            .orElseThrow();
    try (RandomAccessFile file = new RandomAccessFile(oldest.file().toFile(), "rw")) {
      file.seek(10_000);
      file.write('y');
    }

    assertThatThrownBy(() -> readFrom(0)).hasMessageContaining("is damaged");

    await().atMost(TestTimeouts.WAIT).until(() -> !log().contains(oldest.last()));
    assertThat(log().contains(oldest.last() + 1)).isTrue();
  }
}
