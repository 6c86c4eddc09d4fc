package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.lang.management.ManagementFactory;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each collector reports differently; checks that this JVM's reports reflect the live heap. */
final class LiveHeapTest {
  private static final int LARGE = 48 << 20;

  private byte[] held = new byte[0];

  private static long usedHeap() {
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @ParameterizedTest
  @CsvSource({
    "G1 Young Generation, end of minor GC, 1, PARTIAL",
    "G1 Concurrent GC, end of concurrent GC pause, 1, CYCLE",
    "G1 Concurrent GC, end of concurrent GC pause, 2, PARTIAL",
    "G1 Old Generation, end of major GC, 2, FULL",
    "MarkSweepCompact, end of major GC, 1, FULL",
    "ZGC Minor Cycles, end of GC cycle, 1, PARTIAL",
    "ZGC Major Cycles, end of GC cycle, 2, CYCLE",
    "Shenandoah Cycles, end of GC cycle, 2, CYCLE",
  })
  void classifiesCollections(String collector, String action, long number, CollectionKind kind) {
    assertThat(LiveHeap.kindOf(collector, action, number)).isEqualTo(kind);
  }

  @Test
  void reportsRetainedMemoryAndExcludesGarbage() {
    AtomicLong liveBytes = new AtomicLong();
    try (LiveHeap heap = new LiveHeap((kind, bytes) -> liveBytes.set(bytes))) {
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
