package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.LogPreflight;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A power loss may persist any subset of the sectors of the last unsynced write. The preflight
 * truncates such a tail, and rejects damage that a power loss cannot explain.
 */
final class TornLogTailTest {
  private static final int SECTOR = 512;
  private static final int PAGE = 4096;

  @TempDir Path dir;
  private GroupDirectory directory;
  private Path segment;
  private final ByteArrayOutputStream written = new ByteArrayOutputStream();

  /** The offset of each entry's record. */
  private final List<Integer> starts = new ArrayList<>();

  @BeforeEach
  void createReplica() throws IOException {
    directory = new GroupDirectory(new GroupId(new UUID(1, 1)), dir);
    Files.createDirectories(directory.log());
    directory.create();
    Files.writeString(directory.voteFile(), "term=1\nvotedFor=\n");
    segment = directory.log().resolve("log_inprogress_0");
    written.writeBytes("RaftLog1".getBytes(StandardCharsets.US_ASCII));
  }

  @Test
  void anySubsetOfLostSectorsKeepsIntactPrefix() throws IOException {
    append(3, 300);
    append(2, 100);
    append(1, 1200);
    append(3, 300);
    markDurable(2);
    int synced = starts.get(3);
    int first = synced / SECTOR;
    int sectors = (written.size() - 1) / SECTOR - first + 1;

    for (int lost = 1; lost < 1 << sectors; lost++) {
      byte[] disk = preallocated();
      for (int i = 0; i < sectors; i++) {
        if ((lost >> i & 1) == 1) {
          zero(disk, Math.max(synced, (first + i) * SECTOR), (first + i + 1) * SECTOR);
        }
      }
      int damage = Arrays.mismatch(disk, preallocated());
      long firstLost = starts.stream().filter(start -> start <= damage).count() - 1;

      assertThat(inspect(disk)).as("lost sectors %x", lost).isEqualTo(firstLost - 1);
      byte[] left = Files.readAllBytes(segment);
      byte[] prefix = Arrays.copyOf(disk, starts.get((int) firstLost));
      assertThat(left).isEqualTo(Arrays.copyOf(prefix, left.length)).startsWith(prefix);
    }
  }

  /** The sector boundary falls before, within and after the record's length. */
  @Test
  void tornWriteIsRecognizedAtEveryAlignment() throws IOException {
    for (int padding = SECTOR - 40; padding < SECTOR; padding++) {
      written.reset();
      starts.clear();
      createReplica();
      append(1, padding);
      append(4, 700);
      markDurable(0);
      int synced = starts.get(1);
      int boundary = (synced / SECTOR + 1) * SECTOR;

      assertThat(inspect(zero(preallocated(), synced, boundary))).isZero();
      assertThat(inspect(zero(preallocated(), boundary, boundary + SECTOR))).isZero();
    }
  }

  @Test
  void lostPageIsTruncatedEvenIfMarkerLags() throws IOException {
    append(200, 100);
    append(128, 100);
    markDurable(10);
    int synced = starts.get(200);

    assertThat(inspect(zero(preallocated(), synced, (synced / PAGE + 1) * PAGE))).isEqualTo(199);
  }

  @Test
  void zerosAtOrBeforeMarkerAreRejected() throws IOException {
    append(20, 1000);
    markDurable(4);

    assertRejected(zero(preallocated(), starts.get(4), 2 * PAGE), "entry 4", "was durable");
  }

  /** The log is fsynced at least every 128 entries, so a later entry proves an fsync. */
  @Test
  void zerosFollowedByMoreEntriesThanOneFsyncCoversAreRejected() throws IOException {
    append(200, 100);
    append(129, 100);
    markDurable(10);
    int start = starts.get(200);

    assertRejected(
        zero(preallocated(), start, (start / PAGE + 1) * PAGE), "entry 200", "was durable");
  }

  @Test
  void zerosThatFillNoSectorAreRejected() throws IOException {
    append(5, 2000);
    markDurable(0);

    assertRejected(zero(preallocated(), PAGE + 1, PAGE + 2 * SECTOR - 1), "is damaged");
  }

  @Test
  void flippedBitIsRejectedEvenIfLaterEntryIsTorn() throws IOException {
    append(10, 1000);
    markDurable(0);
    byte[] disk = zero(preallocated(), PAGE, 2 * PAGE);
    disk[starts.get(1) + 50] ^= 1;

    assertRejected(disk, "entry 1", "is damaged");
  }

  /** The record then seems to extend over its successors into the preallocated zeros. */
  @Test
  void flippedBitInLengthIsRejected() throws IOException {
    append(4, 200);
    markDurable(0);
    byte[] disk = preallocated();
    disk[starts.get(1) + 1] ^= 16;

    assertRejected(disk, "entry 1", "is damaged");
  }

  @Test
  void lostPageInClosedSegmentIsRejected() throws IOException {
    append(20, 1000);
    markDurable(0);
    segment = directory.log().resolve("log_0-19");

    assertRejected(zero(written.toByteArray(), PAGE, 2 * PAGE), "is damaged");
  }

  private void append(int entries, int dataBytes) throws IOException {
    for (int i = 0; i < entries; i++) {
      ByteArrayOutputStream record = new ByteArrayOutputStream();
      LogEntryProto.newBuilder()
          .setTerm(1)
          .setIndex(starts.size())
          .setStateMachineLogEntry(
              StateMachineLogEntryProto.newBuilder()
                  .setLogData(ByteString.copyFromUtf8("x".repeat(dataBytes))))
          .build()
          .writeDelimitedTo(record);
      CRC32C crc = new CRC32C();
      crc.update(record.toByteArray());
      starts.add(written.size());
      record.writeTo(written);
      written.writeBytes(ByteBuffer.allocate(4).putInt((int) crc.getValue()).array());
    }
  }

  private void markDurable(long index) throws IOException {
    directory.marker().raiseTo(() -> index, 1);
  }

  private byte[] preallocated() {
    return Arrays.copyOf(written.toByteArray(), written.size() + 2 * PAGE);
  }

  private static byte[] zero(byte[] disk, int from, int to) {
    Arrays.fill(disk, from, to, (byte) 0);
    return disk;
  }

  private long inspect(byte[] disk) throws IOException {
    Files.write(segment, disk);
    return LogPreflight.inspect(directory, 64 * 1024);
  }

  private void assertRejected(byte[] disk, String... fragments) {
    assertThatThrownBy(() -> inspect(disk))
        .isInstanceOf(CorruptStorageException.class)
        .hasMessageContainingAll(fragments);
    assertThat(segment).hasBinaryContent(disk);
  }
}
