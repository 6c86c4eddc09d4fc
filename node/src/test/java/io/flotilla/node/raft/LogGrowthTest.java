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

  private final LogGrowth growth = new LogGrowth();

  @TempDir Path directory;

  @Test
  void smallEntriesAreWrittenAheadOf() throws IOException {
    assertThat(writtenAhead("small", SMALL, 16)).isEqualTo(1);
  }

  @Test
  void largeEntriesAreNot() throws IOException {
    assertThat(writtenAhead("first", LARGE, 8)).isLessThan(0.5);
    assertThat(writtenAhead("next", LARGE, 16)).isLessThan(0.001);
  }

  @Test
  void largeEntriesAreForgottenWhenSmallOnesFollow() throws IOException {
    assertThat(writtenAhead("large", LARGE, 16)).isLessThan(0.5);
    assertThat(writtenAhead("between", SMALL, 24)).isLessThan(1);
    assertThat(writtenAhead("small", SMALL, 4)).isEqualTo(1);
  }

  /** Grows a file as Ratis does for entries of this size; the part of it that was written. */
  private double writtenAhead(String name, int entryBytes, int steps) throws IOException {
    byte[] ahead = new byte[STEP];
    Arrays.fill(ahead, AHEAD);
    Path path = directory.resolve(name);
    try (FileChannel file = FileChannel.open(path, CREATE_NEW, WRITE)) {
      for (long step = 1; step <= steps; step++) {
        long position = file.size() / entryBytes * entryBytes;
        file.position(position);
        assertThat(growth.grow(file, STEP, ByteBuffer.wrap(ahead))).isEqualTo(STEP);
        assertThat(file.position()).isEqualTo(position);
        assertThat(file.size()).isEqualTo(step * STEP);
      }
    }
    byte[] content = Files.readAllBytes(path);
    double written = 0;
    for (byte each : content) {
      written += each == AHEAD ? 1 : 0;
    }
    return written / content.length;
  }
}
