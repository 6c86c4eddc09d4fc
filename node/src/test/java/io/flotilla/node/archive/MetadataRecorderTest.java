package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

final class MetadataRecorderTest {
  private final FakeArchive cluster = new FakeArchive();
  private final MetadataRecorder recorder =
      new MetadataRecorder(cluster.writer, Runnable::run, cluster.context);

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
  void relevantChangesKeepTheirTimesThroughAnOutageUpToALimit() {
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
  }
}
