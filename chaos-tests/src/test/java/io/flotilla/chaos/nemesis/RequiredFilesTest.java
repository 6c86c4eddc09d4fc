package io.flotilla.chaos.nemesis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A kill can leave a directory in any state, especially after another fault. No state may abort a
 * run.
 */
final class RequiredFilesTest {
  @TempDir private Path data = Path.of("");

  /** The first slot has the journal's ID 1, the start 100 and the durable end 200. */
  @ParameterizedTest
  @CsvSource({
    "1, 0, 100, true", // an older slot
    "1, 200, 200, false", // a checkpoint has just ended
    "1, 200, 300, true",
    "2, 900, 900, true" // a slot of an earlier process
  })
  void journalRecordsDurableBatchUnlessCheckpointHasPassedIt(
      long id, long start, long durableEnd, boolean expected, @TempDir Path raft)
      throws IOException {
    ByteBuffer header = ByteBuffer.allocate(8192);
    header.putLong(8, 1).putLong(16, 100).putLong(32, 200);
    header.putLong(4096 + 8, id).putLong(4096 + 16, start).putLong(4096 + 32, durableEnd);
    Path journal = Files.write(raft.resolve("journal"), header.array());

    assertThat(RequiredFiles.recordsDurableBatch(journal)).isEqualTo(expected);
  }

  @Test
  void missingDirectoryHasNoRequiredFiles() throws IOException {
    assertThat(RequiredFiles.newestSnapshots(data.resolve("absent"))).isEmpty();
    assertThat(RequiredFiles.durableEntries(data.resolve("absent"))).isEmpty();
  }

  @Test
  void partialIncomingSnapshotIsNotRequired() throws IOException {
    write("sm/snapshot.1_5", new byte[1]);
    Path newest = write("sm/snapshot.1_10", new byte[1]);
    write("tmp/snapshot-1/snapshot.2_20", new byte[1]);
    assertThat(RequiredFiles.newestSnapshots(data)).containsExactly(newest);
  }

  @Test
  void tornRecordInPreallocatedFileIsSkipped() throws IOException {
    byte[] whole = {4, 0x08, 1, 0x10, 7}; // its length, term 1, index 7
    byte[] torn = {20, 0x08, 1, 0x10, 8};
    CRC32C crc = new CRC32C();
    crc.update(whole);
    ByteBuffer log = ByteBuffer.allocate(100).put("RaftLog1".getBytes(StandardCharsets.UTF_8));
    write(
        "current/log_inprogress_7", log.put(whole).putInt((int) crc.getValue()).put(torn).array());
    write("flotilla/durable", ByteBuffer.allocate(16).putLong(8, 7).array());
    assertThat(RequiredFiles.durableEntries(data))
        .extracting(choice -> choice.location().entry().index())
        .containsExactly(7L);
  }

  private Path write(String name, byte[] bytes) throws IOException {
    Path file = data.resolve("raft/groups/g").resolve(name);
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    return Files.write(file, bytes);
  }
}
