package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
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

  @Test
  void waitingChangesAreLimitedByThePool() {
    MemoryPool pool = cluster.writer.pool();
    pool.resize(64 << 20);
    cluster.store.rejects = key -> true;
    cluster.state.addUsersBuilder().setRules(ByteString.copyFrom(new byte[1 << 20]));
    for (int version = 1; version <= MetadataRecorder.MAX_PENDING; version++) {
      cluster.state.getUsersBuilder(0).setName("user" + version);
      tickAtVersion(version);
    }
    String last = cluster.keys.metadata(MetadataRecorder.MAX_PENDING, cluster.millis);

    assertThat(pool.reservedBytes()).isBetween(2L << 20, pool.limitBytes(MemoryUse.SNAPSHOTS));

    cluster.store.rejects = key -> false;
    tickAtVersion(MetadataRecorder.MAX_PENDING + 1);

    assertThat(cluster.store.puts)
        .hasSizeBetween(2, MetadataRecorder.MAX_PENDING / 2)
        .endsWith(last);
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void formerLeaderReleasesItsWaitingChanges() {
    cluster.store.rejects = key -> true;
    tickAtVersion(1);

    recorder.cancel();

    assertThat(cluster.writer.pool().reservedBytes()).isZero();
  }

  private MetadataRecord stored(String key) throws IOException {
    return ArchiveObjects.read(cluster.store, key, MetadataRecord.parser());
  }
}
