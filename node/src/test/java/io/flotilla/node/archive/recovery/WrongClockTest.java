package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.Recoveries.END;
import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** The newest data is found by versions and indexes, whatever times the objects have. */
final class WrongClockTest extends ArchiveFixture {
  @Test
  void latestPointIncludesASyncWhateverTheClocksButNothingLater() throws IOException {
    cluster.base();
    cluster.b.aheadMillis = 1_980_000;
    writeAt(1);
    assertThat(archive.export(LATEST)).isEmpty();

    for (ArchivedShard shard : cluster.shards) {
      cluster
          .metadata
          .getArchiveBuilder()
          .addSyncedBuilder()
          .setGroupId(shard.shard.getGroupId())
          .setIndex(shard.index());
    }
    cluster.uploadMetadata();
    writeAt(2);

    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "1"));
    assertThat(archive.export(at(1.5))).isEmpty();
  }

  @Test
  void baseFromAClockThatWasAheadHidesNoNewerOne() throws IOException {
    cluster.at(3600);
    cluster.b.aheadMillis = cluster.c.aheadMillis = cluster.a.aheadMillis = -3_600_000;
    cluster.base();
    cluster.b.aheadMillis = cluster.c.aheadMillis = cluster.a.aheadMillis = 0;
    cluster.delete(writeAt(1));
    cluster.at(2);
    cluster.uploadMetadata();
    cluster.base();
    writeAt(3);

    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "3"));
    assertThat(archive.export(END)).containsOnly(entry("{b}k", "3"));
    assertThat(archive.export(at(2.5))).containsOnly(entry("{b}k", "1"));
  }
}
