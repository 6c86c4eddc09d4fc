package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.lang.management.ManagementFactory;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Why: each collector tells in its own way; what this JVM's tells must be what is live. */
final class LiveHeapTest {
  private static final int LARGE = 48 << 20;

  private byte[] held = new byte[0];

  private static long usedHeap() {
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @Test
  void whatIsHeldIsToldAndWhatIsNotIsGone() {
    AtomicLong left = new AtomicLong();
    try (LiveHeap heap = new LiveHeap(left::set)) {
      assertThat(heap).isNotNull();
      held = new byte[LARGE];
      // Notifications are asynchronous. One from before the allocation can also exceed LARGE,
      // so wait for a value that matches the heap as it is now.
      long with =
          await()
              .until(
                  () -> {
                    System.gc();
                    return left.get();
                  },
                  reported -> reported >= LARGE && reported > usedHeap() - LARGE / 4);
      assertThat(held).hasSize(LARGE);
      held = new byte[0];
      await()
          .until(() -> {
            System.gc();
            return left.get() < with - LARGE / 2;
          });
      assertThat(held).isEmpty();
    }
  }
}
