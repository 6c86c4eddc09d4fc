package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.flotilla.node.heap.MemoryPool;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The queue returns every chunk in order, or fails. */
final class SpillingChunkQueueTest {
  /** One queue may have 1000 bytes of it. */
  private final MemoryPool pool = new MemoryPool(6000);

  @Test
  void keepsOrderAcrossHeapAndFile(@TempDir Path directory) throws IOException {
    SpillingChunkQueue queue = new SpillingChunkQueue(directory, pool);
    Queue<byte[]> expected = new ArrayDeque<>();
    Random random = new Random(1);
    for (int i = 0; i < 5000; i++) {
      if (random.nextInt(100) < 45) {
        byte[] chunk = new byte[1 + random.nextInt(700)];
        random.nextBytes(chunk);
        queue.add(chunk);
        expected.add(chunk);
      } else {
        assertThat(queue.poll()).isEqualTo(expected.poll());
      }
    }
    queue.close();

    assertThat(directory).isEmptyDirectory();
    assertThat(pool.reservedBytes()).isZero();
    assertThatIOException().isThrownBy(queue::poll).withMessageContaining("canceled");
  }

  @Test
  void diskFailureBeyondHeapLimitReachesOnlyTheConsumer(@TempDir Path directory)
      throws IOException {
    SpillingChunkQueue queue = new SpillingChunkQueue(directory.resolve("missing"), pool);
    queue.add(new byte[1000]);
    assertThat(pool.reservedBytes()).isGreaterThan(1000);
    assertThat(queue.poll()).hasSize(1000);

    queue.add(new byte[1000]);
    queue.add(new byte[1]);

    assertThatIOException().isThrownBy(queue::poll).isInstanceOf(NoSuchFileException.class);
  }
}
