package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.node.raft.storage.DurabilityMarker;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.LogPreflight;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A node refuses to start on a log that lost acknowledged entries, and starts if only
 * unacknowledged ones are torn. Each test damages a copy of a real replica's files.
 */
@Tag("cluster")
class LogPreflightTest {
  private static final int ENTRIES = 300;

  private static Path original;
  private static GroupId group;

  @TempDir Path dir;
  private GroupDirectory directory;

  /** One voter with 300 entries of 1 KB in several segments, stopped cleanly. */
  @BeforeAll
  static void writeLog(@TempDir Path tempDir) throws IOException {
    RaftSettings small =
        RaftCluster.stable().withLog(64 * 1024, 128 * 1024, 64L << 20, 1_000_000, 0);
    try (RaftCluster cluster = RaftCluster.ofJournals(tempDir, 1, small)) {
      group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      for (int i = 0; i < ENTRIES - 1; i++) {
        cluster.propose(node, group, i + "x".repeat(1000));
      }
      cluster.write(group, "last");
      original = cluster.groupDirectory(node, group);
    }
  }

  @BeforeEach
  void copyLog() throws IOException {
    Path groups = dir.resolve("groups");
    try (Stream<Path> all = Files.walk(original)) {
      for (Path p : (Iterable<Path>) all::iterator) {
        Path to = groups.resolve(original.getFileName()).resolve(original.relativize(p).toString());
        if (Files.isDirectory(p)) {
          Files.createDirectories(to);
        } else {
          Files.copy(p, to);
        }
      }
    }
    directory = new GroupDirectory(group, groups);
  }

  /** Returns the index of the last entry, or -1. */
  private long inspect() throws IOException {
    return LogPreflight.inspect(directory, 64 * 1024);
  }

  private void assertRejected(String... fragments) {
    assertThatThrownBy(this::inspect)
        .isInstanceOf(CorruptStorageException.class)
        .hasMessageContaining(group.toString())
        .hasMessageContaining("flotilla node replace")
        .satisfies(e -> assertThat(e.getMessage()).contains(fragments));
  }

  private List<Path> segments() throws IOException {
    try (Stream<Path> all = Files.list(directory.log())) {
      return all.filter(p -> p.getFileName().toString().startsWith("log_"))
          .sorted(java.util.Comparator.comparingLong(LogPreflightTest::start))
          .toList();
    }
  }

  private static long start(Path segment) {
    return Long.parseLong(
        segment.getFileName().toString().replaceAll("log_(inprogress_)?(\\d+).*", "$2"));
  }

  private Path open() throws IOException {
    return segments().getLast();
  }

  /** Lowers the marker, as if it still lagged (it can for half a second after an entry). */
  private void setMarker(long index) throws IOException {
    DurabilityMarker.Mark now = java.util.Objects.requireNonNull(directory.marker().read());
    Files.delete(directory.marker().file());
    DurabilityMarker marker = new DurabilityMarker(directory.marker().file());
    marker.raiseTo(() -> index, now.term());
  }

  private static void truncate(Path file, long bytes) throws IOException {
    try (RandomAccessFile f = new RandomAccessFile(file.toFile(), "rw")) {
      f.setLength(f.length() - bytes);
    }
  }

  private static void append(Path file, byte[] bytes) throws IOException {
    Files.write(file, bytes, java.nio.file.StandardOpenOption.APPEND);
  }

  private static void flip(Path file, long at) throws IOException {
    try (RandomAccessFile f = new RandomAccessFile(file.toFile(), "rw")) {
      f.seek(at);
      int b = f.read();
      f.seek(at);
      f.write(b ^ 16);
    }
  }

  /** The record of the last entry: "last" in a small envelope. */
  private byte[] lastRecord() throws IOException {
    byte[] all = Files.readAllBytes(open());
    int at = 8;
    int begin = at;
    while (at < all.length) {
      begin = at;
      at = recordEnd(all, at);
    }
    return java.util.Arrays.copyOfRange(all, begin, all.length);
  }

  private static int recordEnd(byte[] segment, int at) {
    int length = segment[at] & 0x7F;
    int prefix = 1;
    if (segment[at] < 0) {
      length |= segment[at + 1] << 7;
      prefix = 2;
    }
    return at + prefix + length + 4;
  }

  /** A directory in a file's place can be opened but not read, like a file with a bad sector. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "current/raft-meta",
        "current/raft-meta.conf",
        "current/log_continues_in_journal",
        "flotilla/floor",
        "flotilla/durable",
        "segment"
      })
  void readErrorQuarantinesReplica(String name) throws IOException {
    Path file = name.equals("segment") ? segments().getFirst() : directory.root().resolve(name);
    Files.deleteIfExists(file);
    Files.createDirectories(file.resolve("content"));
    GroupDirectories replicas = new GroupDirectories(dir, change -> {});

    replicas.inspect(64 * 1024, true, KnownCommits.NONE);

    assertThat(replicas.quarantine().findings().get(group)).contains(file.toString());
  }

  /** A link to itself cannot be opened even by root, to whom permissions do not apply. */
  @ParameterizedTest
  @ValueSource(strings = {"current/raft-meta", "current", "flotilla/durable", "sm/snapshot.1_5"})
  void inaccessibleFileIsNotDamage(String name) throws IOException {
    Path file = directory.root().resolve(name);
    DurableFiles.removeTree(file);
    Files.createDirectories(DurableFiles.parent(file));
    Files.createSymbolicLink(file, file);
    GroupDirectories replicas = new GroupDirectories(dir, change -> {});

    assertThatThrownBy(() -> replicas.inspect(64 * 1024, true, KnownCommits.NONE))
        .hasMessageContainingAll(file.toString(), "permissions");
    assertThat(replicas.quarantine().findings()).isEmpty();
  }

  @Test
  void intactLogPassesUnchanged() throws IOException {
    byte[] before = Files.readAllBytes(open());
    assertThat(segments()).hasSizeGreaterThan(2);
    inspect();
    assertThat(Files.readAllBytes(open())).isEqualTo(before);
  }

  @Test
  void trailingZerosAreTreatedAsPreallocation() throws IOException {
    append(open(), new byte[5000]);
    byte[] before = Files.readAllBytes(open());

    assertThat(inspect()).as("the last entry").isEqualTo(ENTRIES);

    assertThat(open()).hasBinaryContent(before);
  }

  /** Neither Ratis nor any check of the log alone can detect this. */
  @Test
  void logTruncatedAtEntryBoundaryIsRejected() throws IOException {
    truncate(open(), lastRecord().length);
    assertRejected(
        open().getFileName().toString(), "ends at entry " + (ENTRIES - 1), "up to " + ENTRIES);
  }

  @Test
  void missingLastSegmentIsRejected() throws IOException {
    Files.delete(open());
    assertRejected("the log ends at entry");
  }

  @Test
  void logTruncatedInsideDurableRecordIsRejected() throws IOException {
    truncate(open(), 3);
    assertRejected("was durable");
  }

  @Test
  void unacknowledgedTornRecordIsTruncated() throws IOException {
    setMarker(ENTRIES - 1);
    byte[] record = lastRecord();
    long good = Files.size(open()) - record.length;
    // One checksum in 256 ends in a zero; such a record is intact without that byte, since zeros
    // follow.
    int needed = record.length;
    while (record[needed - 1] == 0) {
      needed--;
    }
    for (int kept = 1; kept < needed; kept++) {
      Files.write(open(), java.util.Arrays.copyOf(Files.readAllBytes(open()), (int) good));
      append(open(), java.util.Arrays.copyOf(record, kept));
      append(open(), new byte[4096]);
      inspect();
      assertThat(Files.size(open()))
          .as("truncated to the good records when %d bytes were left", kept)
          .isEqualTo(good);
    }
  }

  @Test
  void damagedRecordFollowedByOthersIsRejectedBeyondMarker() throws IOException {
    setMarker(1);
    flip(open(), 30);
    assertRejected("is damaged", "followed by other data");
  }

  @Test
  void flippedBitIsRejectedAtAnyOffset() throws IOException {
    for (Path segment : segments()) {
      long size = Files.size(segment);
      for (long at = 0; at < size; at += Math.max(1, size / 40)) {
        flip(segment, at);
        assertRejected(segment.getFileName().toString());
        flip(segment, at);
      }
    }
    inspect();
  }

  /** Ratis truncates a closed segment before renaming it. */
  @Test
  void interruptedTruncationIsCompleted() throws IOException {
    Path truncated = segments().get(1);
    long first = start(truncated);
    for (Path later : segments().subList(2, segments().size())) {
      Files.delete(later);
    }
    byte[] all = Files.readAllBytes(truncated);
    int twoEntries = recordEnd(all, recordEnd(all, 8));
    Files.write(truncated, java.util.Arrays.copyOf(all, twoEntries));
    assertRejected("according to its name the segment ends at entry");

    setMarker(first + 1);
    inspect();
    assertThat(truncated).doesNotExist();
    assertThat(segments().getLast()).hasFileName("log_" + first + "-" + (first + 1));
    inspect();
  }

  @Test
  void missingMiddleSegmentIsRejected() throws IOException {
    Files.delete(segments().get(1));
    assertRejected("does not follow");
  }

  @Test
  void missingFirstSegmentIsRejectedWithoutSnapshot() throws IOException {
    Files.delete(segments().getFirst());
    assertRejected("the log begins at entry");
  }

  /** Ratis purges the newest purgeable segment first. */
  @Test
  void interruptedPurgeIsCompleted() throws IOException {
    long end = start(segments().get(2)) - 1;
    JournalSnapshot.write(
        directory.snapshots(), new io.flotilla.node.consensus.LogPosition(1, end), "");
    Path older = segments().getFirst();
    Files.delete(segments().get(1));
    inspect();
    assertThat(older).doesNotExist();
    assertThat(segments().getFirst()).satisfies(s -> assertThat(start(s)).isEqualTo(end + 1));
  }

  @Test
  void missingVoteFileIsRejected() throws IOException {
    Files.delete(directory.voteFile());
    assertRejected("term and vote file is missing");
  }

  @Test
  void outdatedVoteFileIsRejected() throws IOException {
    Files.writeString(directory.voteFile(), "term=0\nvotedFor=\n");
    assertRejected("the vote file has term 0");
  }

  /** An earlier version replaces the vote file with an empty one when the disk is full. */
  @Test
  void emptiedVoteFileIsRestored() throws IOException {
    Files.copy(directory.voteFile(), directory.root().resolve("flotilla/vote"));
    byte[] expected = Files.readAllBytes(directory.voteFile());
    putEmptyVote();
    inspect();
    assertThat(Files.readAllBytes(directory.voteFile())).isEqualTo(expected);
  }

  @Test
  void emptyVoteFileWithoutBackupIsRejected() throws IOException {
    putEmptyVote();
    assertRejected("term and vote file cannot be parsed");
  }

  @Test
  void outdatedVoteBackupIsRejected() throws IOException {
    Files.writeString(directory.voteFile(), "term=0\nvotedFor=\n");
    Files.copy(directory.voteFile(), directory.root().resolve("flotilla/vote"));
    putEmptyVote();
    assertRejected("the vote file has term 0");
  }

  private void putEmptyVote() throws IOException {
    Path empty = Files.createFile(dir.resolve("empty"));
    Files.move(empty, directory.voteFile(), java.nio.file.StandardCopyOption.REPLACE_EXISTING);
  }

  @Test
  void damagedMarkerIsRejected() throws IOException {
    flip(directory.marker().file(), 10);
    assertRejected("the durability marker is damaged");
  }

  @Test
  void logWithoutMarkerIsRejected() throws IOException {
    Files.delete(directory.marker().file());
    assertRejected("the durability marker is missing");
  }

  @Test
  void unexpectedFileAmongSegmentsIsRejected() throws IOException {
    Files.writeString(directory.log().resolve("log_0-5.orig"), "x");
    assertRejected("unexpected file");
  }

  @Test
  void interruptedGroupCreationIsAccepted() throws IOException {
    DurableFiles.removeTree(directory.root());
    assertThat(inspect()).as("the last entry without a directory").isEqualTo(-1);
    assertThat(directory.root()).doesNotExist();

    directory.create();
    assertThat(inspect()).as("the last entry in an empty directory").isEqualTo(-1);
    assertThat(directory.root()).isDirectory();
    assertThat(directory.marker().read()).isNull();
    assertThat(directory.voteFile()).doesNotExist();
  }

  @Test
  void oversizedEntryErrorNamesSetting() {
    assertThatThrownBy(() -> LogPreflight.inspect(directory, 500))
        .isInstanceOf(IOException.class)
        .isNotInstanceOf(CorruptStorageException.class)
        .hasMessageContaining("write.max-command-mebibytes");
  }

  @Test
  void hostFailsToOpenAndChangesNothing() throws IOException {
    truncate(open(), lastRecord().length);
    byte[] before = Files.readAllBytes(open());
    assertThatThrownBy(() ->
            RaftHost.open(
                RaftHostOptions.of(
                    new NodeId("a".repeat(40)),
                    "127.0.0.1",
                    TestPorts.one(),
                    dir,
                    RaftCluster.stable().withTransport(RaftSettings.Transport.GRPC),
                    null),
                (g, log, loop) -> new JournalMachine(log, loop),
                (reason, cause) -> {
                  throw new AssertionError(reason);
                }))
        .isInstanceOf(CorruptStorageException.class);
    assertThat(Files.readAllBytes(open())).isEqualTo(before);
  }
}
