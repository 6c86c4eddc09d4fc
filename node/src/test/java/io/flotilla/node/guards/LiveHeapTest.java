package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.lang.management.ManagementFactory;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Each collector reports differently; checks that this JVM's reports reflect the live heap. */
final class LiveHeapTest {
  private static final int LARGE = 48 << 20;

  private byte[] held = new byte[0];

  private static long usedHeap() {
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @Test
  void reportsRetainedMemoryAndExcludesGarbage() {
    AtomicLong liveBytes = new AtomicLong();
    try (LiveHeap heap = new LiveHeap(liveBytes::set)) {
      assertThat(heap).isNotNull();
      held = new byte[LARGE];
      // Notifications are asynchronous. One from before the allocation can also exceed LARGE,
      // so wait for a value that matches the heap as it is now.
      long withArray =
          await()
              .until(
                  () -> {
                    System.gc();
                    return liveBytes.get();
                  },
                  reported -> reported >= LARGE && reported > usedHeap() - LARGE / 4);
      assertThat(held).hasSize(LARGE);
      held = new byte[0];
      await()
          .until(() -> {
            System.gc();
            return liveBytes.get() < withArray - LARGE / 2;
          });
      assertThat(held).isEmpty();
    }
  }
}
