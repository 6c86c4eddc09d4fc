package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.proto.archive.MetadataRecord;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

final class MetadataRecorderTest {
  private final FakeArchive cluster = new FakeArchive();
  private final MetadataRecorder recorder =
      new MetadataRecorder(cluster.guard, Runnable::run, cluster.context);

  private void tickAtVersion(long version) {
    cluster.advance(Duration.ofSeconds(10));
    recorder.tick(cluster.state.setVersion(version).build());
  }

  @Test
  void syncIsRecorded() {
    tickAtVersion(1);
    cluster.state.getArchiveBuilder().addSyncedBuilder().setIndex(5);
    tickAtVersion(2);

    assertThat(cluster.store.puts).endsWith(cluster.keys.metadata(2, cluster.millis));
  }

  @Test
  void relevantChangesKeepTheirTimesThroughAnOutageUpToALimit() throws IOException {
    cluster.store.rejects = key -> true;
    tickAtVersion(1);
    String first = cluster.keys.metadata(1, cluster.millis);
    for (int version = 2; version <= 40; version++) {
      cluster.state.addUsersBuilder().setName("user" + version);
      tickAtVersion(version);
    }
    String last = cluster.keys.metadata(40, cluster.millis);

    cluster.store.rejects = key -> false;
    tickAtVersion(41);

    assertThat(cluster.store.puts)
        .hasSize(MetadataRecorder.MAX_PENDING)
        .startsWith(first)
        .endsWith(last);
    assertThat(stored(first).hasPreviousVersion()).isFalse();
    assertThat(stored(cluster.store.puts.get(2)).getPreviousVersion()).isEqualTo(2);
    assertThat(stored(last).hasPreviousVersion()).as("it has replaced others").isFalse();
  }

  private MetadataRecord stored(String key) throws IOException {
    return ArchiveObjects.read(cluster.store, key, MetadataRecord.parser());
  }
}
