package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.SimulatedNode.Content;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the journal saves, and how it deals with a failing disk and damaged files. */
@Tag("slow")
final class JournalTest {
  private static final String SEGMENT = "log_inprogress_0";

  private final Random random = new Random(1);
  private Path image;
  private SimulatedNode node;
  private SimulatedNode.Log first;
  private SimulatedNode.Log second;

  @BeforeEach
  void open(@TempDir Path dir) throws IOException {
    image = dir.resolve("image");
    node = new SimulatedNode(dir.resolve("node"));
    first = node.open(new GroupId(new UUID(1, 1)), Content.empty());
    second = node.open(new GroupId(new UUID(1, 2)), Content.empty());
  }

  @AfterEach
  void close() {
    node.close();
  }

  /** Appends to each log until its entries go through the journal. */
  private void startJournal() {
    assertThat(node.journal.open()).isTrue();
    for (SimulatedNode.Log log : node.logs()) {
      int before = node.disk.fsyncs(Journal.FILE_NAME);
      while (node.disk.fsyncs(Journal.FILE_NAME) == before) {
        write(log, 10);
      }
    }
  }

  private void write(SimulatedNode.Log log, int bytes) {
    log.append(bytes, random);
    log.settle();
  }

  private GroupDirectory crashed() throws IOException {
    node.disk.crashInto(image, random);
    return new GroupDirectory(first.group(), image.resolve(GroupDirectories.GROUPS_DIRECTORY));
  }

  private GroupDirectory crashedWithoutUnsyncedWrites() throws IOException {
    node.disk.crashInto(image, SimulatedDisk.LOSE_UNSYNCED);
    return new GroupDirectory(first.group(), image.resolve(GroupDirectories.GROUPS_DIRECTORY));
  }

  private void maintainUntilCheckpoint() throws IOException {
    for (int i = 0; i < Journal.PASSES_PER_CHECKPOINT; i++) {
      node.journal.maintain();
    }
  }

  private long markedIndex() throws IOException {
    return Objects.requireNonNull(first.directory.marker().read()).index();
  }

  private void assertRecovered(Path dir) throws IOException {
    Map<GroupId, Content> recovered = SimulatedNode.read(dir);
    for (SimulatedNode.Log log : node.logs()) {
      assertThat(Objects.requireNonNull(recovered.get(log.group())).entries())
          .containsAllEntriesOf(log.entries.headMap(log.flushIndex(), true));
    }
  }

  private void assertRejected(String problem) {
    assertThatThrownBy(() -> SimulatedNode.read(image))
        .isInstanceOf(CorruptStorageException.class)
        .hasMessageContaining(problem)
        .hasMessageContaining("flotilla node replace");
  }

  private static Path link(GroupDirectory directory) {
    return directory.log().resolve(JournalLink.FILE_NAME);
  }

  @Test
  void entriesOfAllGroupsShareOneFsync() throws IOException {
    startJournal();
    int before = node.disk.allFsyncs();
    first.append(100, random);
    second.append(100, random);
    first.append(100, random);
    assertThat(first.flushIndex()).isEqualTo(first.lastIndex() - 2);

    node.journal.writeBatch();

    assertThat(node.disk.allFsyncs()).isEqualTo(before + 1);
    assertThat(node.logs()).allMatch(log -> log.flushIndex() == log.lastIndex());
  }

  @Test
  void largeEntryBypassesJournal() {
    startJournal();
    int journal = node.disk.fsyncs(Journal.FILE_NAME);
    int segments = node.disk.fsyncs(SEGMENT);

    write(first, SimulatedNode.LIMITS.entryBytes());

    assertThat(node.disk.fsyncs(Journal.FILE_NAME)).isEqualTo(journal);
    assertThat(node.disk.fsyncs(SEGMENT)).isEqualTo(segments + 1);
  }

  @Test
  void journalHeaderReplacesMarkersOfGroups() throws IOException {
    startJournal();
    first.raiseMarker();
    DurabilityMarker.Mark before = first.directory.marker().read();
    write(first, 100);

    first.raiseMarker();
    node.journal.maintain();

    assertThat(first.directory.marker().read()).isEqualTo(before);
    crashed();
    byte[] journal = Files.readAllBytes(image.resolve(Journal.FILE_NAME));
    Arrays.fill(journal, 2 * JournalFile.BLOCK_BYTES, journal.length, (byte) 0);
    Files.write(image.resolve(Journal.FILE_NAME), journal);
    assertRejected("the journal is damaged");
  }

  @Test
  void segmentThatLostEntriesBeforeThoseInJournalIsRejected() throws IOException {
    startJournal();
    Path segment = crashed().log().resolve(SEGMENT);
    Files.write(segment, Arrays.copyOf(Files.readAllBytes(segment), LogSegmentParser.HEADER_BYTES));

    assertRejected("entry 0, at byte 8, is damaged, and was durable");
  }

  @Test
  void missingJournalOrSegmentAndDamagedLinkAreRejected() throws IOException {
    startJournal();
    GroupDirectory directory = crashed();
    Files.delete(image.resolve(Journal.FILE_NAME));
    assertRejected("the journal is missing");
    Files.delete(directory.log().resolve(SEGMENT));
    assertRejected("the log segment is missing");
    Files.write(link(directory), new byte[40]);
    assertRejected("the link to the journal is damaged");
  }

  @Test
  void missingLinkIsRejected() throws IOException {
    startJournal();
    Files.delete(link(crashedWithoutUnsyncedWrites()));

    assertRejected("the link to the journal is missing");
  }

  @Test
  void quietNodeCheckpointsOnceAndThenWritesNothing() throws IOException {
    startJournal();
    maintainUntilCheckpoint();
    int fsyncs = node.disk.allFsyncs();
    maintainUntilCheckpoint();

    assertThat(node.disk.allFsyncs()).isEqualTo(fsyncs);
    assertThat(markedIndex()).isEqualTo(first.lastIndex());
    GroupDirectory directory = crashedWithoutUnsyncedWrites();
    Files.delete(link(directory));
    Files.delete(directory.root().resolve(JournalLink.FLAG_NAME));
    assertRecovered(image);
  }

  @Test
  void checkpointRetainsBatchWrittenAfterFsyncOfItsSegment() throws IOException {
    startJournal();
    first.append(100, random);
    node.disk.afterFsync(file -> {
      if (file.equals(first.directory.log().resolve(SEGMENT))) {
        node.journal.writeBatch();
      }
    });

    maintainUntilCheckpoint();

    assertThat(first.flushIndex()).isEqualTo(first.lastIndex());
    crashedWithoutUnsyncedWrites();
    assertRecovered(image);
  }

  /** The snapshot's renames are fsynced only after the log has released its segment. */
  @Test
  void markerReachesInstalledSnapshotOnlyOnceThatIsDurable() throws IOException {
    startJournal();
    long lastEntry = first.lastIndex();

    first.install(lastEntry + 5);
    first.directory.snapshots().beginInstall();
    first.raiseMarker();

    assertThat(link(first.directory)).doesNotExist();
    assertThat(markedIndex()).isEqualTo(lastEntry);
    first.directory.snapshots().endInstall();
    first.raiseMarker();
    assertThat(markedIndex()).isEqualTo(lastEntry + 5);
  }

  @Test
  void linkDeletedByKilledProcessStaysDeletedAfterRestartAndPowerLoss() throws IOException {
    startJournal();
    node.disk.skipFsyncs(first.directory.log()::equals); // Killed before the link's last fsync.
    node.close();
    node.disk.skipFsyncs(file -> false);

    SimulatedNode.recover(node.dir, node.disk);
    try (Journal restarted = node.newJournal()) {
      assertThat(restarted.open()).isTrue();
      crashedWithoutUnsyncedWrites();
    }

    assertRecovered(image);
  }

  @Test
  void truncatedEntriesStayRemovedAfterPowerLoss() throws IOException {
    startJournal();
    write(first, 100);
    write(first, 100);
    first.replaceFrom(first.lastIndex() - 1, random);
    first.settle();

    crashedWithoutUnsyncedWrites();

    assertThat(Objects.requireNonNull(SimulatedNode.read(image).get(first.group())).entries())
        .isEqualTo(first.entries);
  }

  /** Versions without the journal run the same check. */
  @Test
  void logIsRejectedWithoutRecoveryUntilJournalIsReplayed() throws IOException {
    startJournal();
    GroupDirectory directory = crashed();
    int entryBytesMax = SimulatedNode.SETTINGS.entryBytesMax();
    assertThatThrownBy(() -> LogPreflight.inspect(directory, entryBytesMax))
        .isInstanceOf(CorruptStorageException.class)
        .hasMessageContaining(JournalLink.FILE_NAME);

    assertRecovered(image);

    assertThat(LogPreflight.inspect(directory, entryBytesMax)).isEqualTo(first.lastIndex());
  }

  @Test
  void cleanStopLeavesNothingInJournal() throws IOException {
    startJournal();
    node.close();
    Files.delete(node.dir.resolve(Journal.FILE_NAME));

    assertRecovered(node.dir);
    assertThat(markedIndex()).isEqualTo(first.lastIndex());
  }

  @Test
  void logsWorkWithoutJournalIfDiskHasNoRoomForIt() throws IOException {
    node.disk.failWrites(file -> file.endsWith(Journal.FILE_NAME));
    assertThat(node.journal.start().join()).isFalse();
    for (int i = 0; i < 10; i++) {
      write(first, 10);
    }

    assertThat(node.dir.resolve(Journal.FILE_NAME)).doesNotExist();
    assertThat(link(crashed())).doesNotExist();
    assertRecovered(image);
  }

  @Test
  void failedFsyncAcknowledgesNothing() {
    startJournal();
    node.disk.failFsyncs(file -> file.endsWith(Journal.FILE_NAME));
    first.append(100, random);

    assertThatThrownBy(node.journal::writeBatch).hasMessageContaining("Input/output error");

    assertThat(first.flushIndex()).isEqualTo(first.lastIndex() - 1);
    assertThat(node.failures).hasSize(1);
  }

  /** The kernel reports a lost write once, and the next fsync succeeds without repeating it. */
  @Test
  void journalRetainsEntriesOfSegmentWhoseFsyncFailed() throws IOException {
    startJournal();
    Path segment = first.directory.log().resolve(SEGMENT);
    node.disk.failFsyncs(segment::equals);
    assertThatThrownBy(
            () -> {
              while (true) {
                write(first, 10);
                node.journal.maintain();
              }
            })
        .hasMessageContaining("Input/output error");
    node.disk.failFsyncs(file -> false);
    node.disk.skipFsyncs(segment::equals);

    assertThatThrownBy(node.journal::maintain).isInstanceOf(IOException.class);
    node.close();

    assertThat(link(crashed())).exists();
    assertRecovered(image);
  }

  @Test
  void fullDiskHaltsNodeAndRecoveryWaitsForSpace() throws IOException {
    startJournal();
    node.disk.failWrites(file -> file.endsWith(SEGMENT));
    node.close();
    assertThat(node.failures).singleElement().asString().contains("No space left");

    crashed();
    SimulatedDisk full = new SimulatedDisk(image);
    full.failWrites(file -> true);
    assertThatThrownBy(() -> SimulatedNode.recover(image, full))
        .isNotInstanceOf(CorruptStorageException.class)
        .hasMessageContaining("free disk space");
    assertRecovered(image);
  }
}
