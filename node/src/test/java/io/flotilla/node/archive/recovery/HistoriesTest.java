package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.Recoveries.END;
import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.proto.recovery.ArchiveListing;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Archives of a cluster that was restored from a copy. */
final class HistoriesTest {
  private static final String LATER = "h0000abcd";

  private final Path directory;
  private final Recoveries archive;
  private final ArchivedCluster discarded;

  HistoriesTest(@TempDir Path temporary) throws IOException {
    directory = temporary.resolve("archive");
    archive = new Recoveries(directory, temporary);
    discarded = copyIn("cluster1");
  }

  private ArchivedCluster copyIn(String history) throws IOException {
    ArchivedCluster cluster = new ArchivedCluster(directory, history);
    cluster.base();
    write(cluster, 1, "{b}common");
    return cluster;
  }

  /** Returns the key of the segment with the write. */
  private static String write(ArchivedCluster cluster, int second, String key) throws IOException {
    cluster.at(second);
    cluster.b.run("SET " + key + " 1");
    cluster.upload(cluster.a);
    cluster.upload(cluster.c);
    return cluster.upload(cluster.b);
  }

  @Test
  void historiesAreListedTogetherAndRecoveredOnlyByName() throws IOException {
    write(discarded, 10, "{b}discarded");
    write(copyIn("cluster1-" + LATER), 20, "{b}live");

    assertThat(archive.list().getHistoriesList())
        .map(ArchiveListing::getHistory)
        .containsExactly("first", LATER);
    for (String choice : List.of("", "cluster1")) {
      archive.request.setCluster(choice);
      assertThat(archive.failure(LATEST).getMessage()).contains("--history", "first", LATER);
    }
    archive.request.setHistory("second");
    assertThat(archive.failure(LATEST).getMessage()).contains("no such history", LATER);
    archive.request.setHistory("first");
    assertThat(archive.export(LATEST)).containsOnlyKeys("{b}common", "{b}discarded");
    archive.request.setHistory(LATER);
    assertThat(archive.export(LATEST)).containsOnlyKeys("{b}common", "{b}live");
    assertThat(archive.verify().getProblemsList()).isEmpty();
  }

  @Test
  void historyWithoutABaseAlsoRequiresAChoice() throws IOException {
    try (ArchiveStore store = ArchiveStore.open(directory.toString())) {
      store.put(new ArchiveKeys("cluster1-" + LATER).marker(1), new byte[0]);
    }

    assertThat(archive.failure(LATEST).getMessage()).contains(LATER + " (no base)");
    assertThat(archive.list().getHistories(1).getWindowsList()).isEmpty();
  }

  @Test
  void forkInOneDirectoryIsRecoverableOnlyBeforeItAndFromALaterBase() throws IOException {
    write(discarded, 10, "{b}discarded");
    discarded.metadata.setVersion(100);
    discarded.base();
    ArchivedCluster restored = copyIn("cluster1");
    write(restored, 20, "{b}live");
    write(restored, 30, "{b}live");

    assertThat(archive.failure(LATEST).getMessage()).contains("two histories", "--at");
    assertThat(archive.failure(END).getMessage()).contains("two histories");
    assertThat(archive.failure(at(25)).getReason()).isEqualTo("not-recoverable");
    assertThat(archive.verify().getProblems(0)).contains("contradict each other");
    assertThat(archive.export(at(1))).containsOnlyKeys("{b}common");

    restored.base();
    write(restored, 40, "{b}later");
    assertThat(archive.export(LATEST)).containsOnlyKeys("{b}common", "{b}live", "{b}later");
    assertThat(archive.notices).anyMatch(notice -> notice.contains("two histories"));
  }

  @Test
  void forkWhoseOverlapHasExpiredIsReported() throws IOException {
    discarded.at(10);
    for (int i = 0; i < 10; i++) {
      discarded.b.run("INCR {b}discarded");
    }
    discarded.delete(discarded.upload(discarded.b));
    discarded.base();
    Files.setLastModifiedTime(
        directory.resolve(discarded.upload(discarded.b)), FileTime.fromMillis(1000));
    write(copyIn("cluster1"), 20, "{b}live");

    assertThat(archive.failure(LATEST).getMessage()).contains("two histories");
  }

  /** Stores a record with version 500 that precedes the base at this time by both clocks. */
  private void recordBeforeBase(int baseSecond, long lastBaseMillis) throws IOException {
    discarded.at(10);
    discarded.metadata.setVersion(499).addSettingsBuilder().setName("hz").setValue("50");
    discarded.metadata.getArchiveBuilder().getLastBaseBuilder().setTimeMillis(lastBaseMillis);
    Files.setLastModifiedTime(
        directory.resolve(discarded.uploadMetadata()), FileTime.fromMillis(1000));
    ArchivedCluster restored = copyIn("cluster1");
    restored.metadata.setVersion(120);
    restored.at(baseSecond);
    restored.base();
    write(restored, baseSecond + 10, "{b}live");
  }

  @Test
  void discardedMetadataRecordIsReportedAndNotRecovered() throws IOException {
    recordBeforeBase(3600, ArchivedCluster.START);

    assertThat(archive.export(LATEST)).containsOnlyKeys("{b}common", "{b}live");
    assertThat(archive.fields).doesNotContainValue("50");
    assertThat(archive.notices).anyMatch(notice -> notice.contains("two histories"));
  }

  @ParameterizedTest
  @CsvSource({"20, 0", "3600, 3600"})
  void recordDuringABaseOrAfterTheClockWasSetBackIsNoFork(int baseSecond, int lastBaseSecond)
      throws IOException {
    recordBeforeBase(baseSecond, ArchivedCluster.time(lastBaseSecond));

    assertThat(archive.export(LATEST)).containsKey("{b}live");
    assertThat(archive.fields).containsValue("50");
    assertThat(archive.notices).noneMatch(notice -> notice.contains("two histories"));
  }
}
