package io.flotilla.node.psync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

final class BacklogTest {

  private static final int LIMIT = 5 * Backlog.BLOCK_BYTES + 17;

  private final FakeSources node = new FakeSources();
  private final Reservation others = node.pool.open(MemoryUse.REPLICA_BACKLOGS);

  private static byte byteAt(long offset) {
    return (byte) ((offset * 0x9e3779b97f4a7c15L) >>> 56);
  }

  private static ByteString bytes(long offset, int length) {
    byte[] bytes = new byte[length];
    for (int i = 0; i < length; i++) {
      bytes[i] = byteAt(offset + i);
    }
    return ByteString.copyFrom(bytes);
  }

  @Test
  void keepsItsBytesWhileMemoryComesAndGoes() throws IOException {
    Random random = new Random(TestSeed.get());
    try (Backlog backlog = new Backlog(node.environment(), LIMIT)) {
      for (int i = 0; i < 2000; i++) {
        if (random.nextInt(20) == 0) {
          others.set(random.nextBoolean() ? 0 : node.pool.capacityBytes());
        }
        if (random.nextInt(5) == 0) {
          Reservation waiter = node.pool.open(MemoryUse.LARGE_REQUESTS);
          waiter.await(node.pool.capacityBytes(), () -> {});
          backlog.yieldMemory();
          waiter.close();
        }
        int free = (int) (LIMIT - (backlog.end() - backlog.start()));
        backlog.append(
            bytes(backlog.end(), random.nextInt(4) == 0 ? free : random.nextInt(free + 1)));
        long offset = random.nextLong(backlog.start(), backlog.end() + 1);
        byte[] read = backlog.read(offset);
        assertThat(ByteString.copyFrom(read)).isEqualTo(bytes(offset, read.length));
        assertThat(read.length > 0).isEqualTo(offset < backlog.end());
        backlog.dropBefore(random.nextLong(backlog.start(), backlog.end() + 1));
      }
    }
    others.close();
    assertThat(node.pool.reservedBytes()).isZero();
  }

  @Test
  void yieldsItsMemoryOnlyToAWaitingRequest() throws IOException {
    try (Backlog backlog = new Backlog(node.environment(), LIMIT);
        Reservation request = node.pool.open(MemoryUse.LARGE_REQUESTS)) {
      backlog.append(bytes(0, LIMIT));
      backlog.yieldMemory();
      assertThat(node.pool.reservedBytes()).isGreaterThan(LIMIT);
      AtomicBoolean served = new AtomicBoolean();
      request.await(node.pool.maxTotalBytes() - Backlog.BLOCK_BYTES, () -> served.set(true));
      assertThat(served).isFalse();

      backlog.yieldMemory();

      assertThat(served).isTrue();
      assertThat(ByteString.copyFrom(backlog.read(0))).isEqualTo(bytes(0, Backlog.BLOCK_BYTES));
    }
  }

  @Test
  void failsBeyondItsLimit() throws IOException {
    try (Backlog backlog = new Backlog(node.environment(), LIMIT)) {
      backlog.append(bytes(0, LIMIT));

      assertThatThrownBy(() -> backlog.append(bytes(LIMIT, 1))).hasMessageContaining("behind");
    }
  }

  @Test
  void doesNotSpillToAFullDisk() {
    others.set(node.pool.capacityBytes());
    node.diskHasRoom = false;

    try (Backlog backlog = new Backlog(node.environment(), LIMIT)) {
      assertThatThrownBy(() -> backlog.append(bytes(0, 1))).hasMessageContaining("disk space");
    }
  }
}
