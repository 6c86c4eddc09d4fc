package io.flotilla.node.raft.storage;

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
 * Preallocating zeros for large entries would double disk writes, while small entries are slow
 * without them. The tests preallocate a nonzero byte so that the file shows what was written.
 */
final class LogPreallocationTest {
  private static final int STEP = 1 << 20;
  private static final byte FILL = 1;
  private static final int SMALL = 50_000;
  private static final int LARGE = 500_000;

  @TempDir Path directory;

  @Test
  void smallEntriesPreallocateZeros() throws IOException {
    assertThat(preallocatedBytes(SMALL, 40)).isEqualTo(STEP);
  }

  @Test
  void largeEntriesPreallocateHole() throws IOException {
    assertThat(preallocatedBytes(LARGE, 4)).isEqualTo(1);
  }

  @Test
  void zerosResumeAfterEnoughSmallEntries() throws IOException {
    assertThat(preallocatedBytes(LARGE, 8)).isEqualTo(1);
    assertThat(preallocatedBytes(SMALL, 1)).isEqualTo(1);
    assertThat(preallocatedBytes(SMALL, 40)).isEqualTo(STEP);
  }

  /**
   * Fsyncs entries to a new file as Ratis does, then extends it; returns the bytes written to
   * extend it.
   */
  private long preallocatedBytes(int entryBytes, int entries) throws IOException {
    byte[] fill = new byte[STEP];
    Arrays.fill(fill, FILL);
    Path path = directory.resolve(entries + " of " + entryBytes);
    try (FileChannel file = SegmentFileIo.INSTANCE.open(path.toFile(), CREATE_NEW, WRITE)) {
      for (int i = 0; i < entries; i++) {
        file.write(ByteBuffer.allocate(entryBytes));
        file.force(false);
      }
      long end = file.position();
      assertThat(SegmentFileIo.INSTANCE.preallocate(file, STEP, ByteBuffer.wrap(fill)))
          .isEqualTo(STEP);
      assertThat(file.position()).isEqualTo(end);
      assertThat(file.size()).isEqualTo(end + STEP);
    }
    long written = 0;
    for (byte each : Files.readAllBytes(path)) {
      written += each == FILL ? 1 : 0;
    }
    return written;
  }
}
