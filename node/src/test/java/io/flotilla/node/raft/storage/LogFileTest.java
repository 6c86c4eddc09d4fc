package io.flotilla.node.raft.storage;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The cached size must be exact: Ratis writes zeros from the reported end of the file, even over
 * entries.
 */
final class LogFileTest {
  @TempDir Path directory;

  @Test
  void sizeMatchesFileAfterAnyOperation() throws IOException {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    Path path = directory.resolve("log");
    try (FileChannel file = new LogFile(FileChannel.open(path, CREATE_NEW, WRITE))) {
      for (int step = 0; step < 2_000; step++) {
        ByteBuffer bytes = ByteBuffer.allocate(random.nextInt(8));
        long position = random.nextLong(Files.size(path) + 4);
        switch (random.nextInt(6)) {
          case 0 -> file.write(bytes, position);
          case 1 -> file.truncate(position);
          case 2 -> file.position(position);
          case 3 -> file.write(new ByteBuffer[] {bytes});
          default -> file.write(bytes);
        }
        assertThat(file.size()).as("seed %d, step %d", seed, step).isEqualTo(Files.size(path));
      }
    }
  }

  @Test
  void sizeStaysCachedAfterWriteWithinFile() throws IOException {
    FileChannel underlying = FileChannel.open(directory.resolve("log"), CREATE_NEW, WRITE);
    try (FileChannel file = new LogFile(underlying)) {
      file.write(ByteBuffer.allocate(100), 0);
      assertThat(file.size()).isEqualTo(100);
      underlying.write(ByteBuffer.allocate(1), 500); // visible only if the size is queried again
      file.write(ByteBuffer.allocate(100));
      file.force(false);
      assertThat(file.size()).isEqualTo(100);
    }
    assertThat(underlying.isOpen()).isFalse();
  }
}
