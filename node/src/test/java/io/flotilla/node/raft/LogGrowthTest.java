package io.flotilla.node.raft;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.apache.ratis.server.raftlog.segmented.SegmentFileIo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Why: zeros ahead of large entries would double what a disk is sent, and small entries are slow
 * without them. What is written ahead here is not zero, so that the file shows where it was.
 */
final class LogGrowthTest {
  private static final int STEP = 1 << 20;
  private static final byte AHEAD = 1;
  private static final int SMALL = 50_000;
  private static final int LARGE = 500_000;

  @TempDir Path directory;

  @Test
  void smallEntriesAreWrittenAheadOf() throws IOException {
    assertThat(writtenAhead(SMALL, 40)).isEqualTo(STEP);
  }

  @Test
  void largeEntriesAreNot() throws IOException {
    assertThat(writtenAhead(LARGE, 4)).isEqualTo(1);
  }

  @Test
  void largeEntriesAreForgottenWhenSmallOnesFollow() throws IOException {
    assertThat(writtenAhead(LARGE, 8)).isEqualTo(1);
    assertThat(writtenAhead(SMALL, 1)).isEqualTo(1);
    assertThat(writtenAhead(SMALL, 40)).isEqualTo(STEP);
  }

  /** Forces entries to a new file as Ratis does, and lets it grow; the bytes written for that. */
  private long writtenAhead(int entryBytes, int entries) throws IOException {
    byte[] ahead = new byte[STEP];
    Arrays.fill(ahead, AHEAD);
    Path path = directory.resolve(entries + " of " + entryBytes);
    try (FileChannel file = SegmentFileIo.INSTANCE.open(path.toFile(), CREATE_NEW, WRITE)) {
      for (int i = 0; i < entries; i++) {
        file.write(ByteBuffer.allocate(entryBytes));
        file.force(false);
      }
      long end = file.position();
      assertThat(SegmentFileIo.INSTANCE.preallocate(file, STEP, ByteBuffer.wrap(ahead)))
          .isEqualTo(STEP);
      assertThat(file.position()).isEqualTo(end);
      assertThat(file.size()).isEqualTo(end + STEP);
    }
    long written = 0;
    for (byte each : Files.readAllBytes(path)) {
      written += each == AHEAD ? 1 : 0;
    }
    return written;
  }
}
