package io.flotilla.node.session;

import io.flotilla.statemachine.bytes.HashSlot;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/** Counts the requests to each slot, but only while somebody asks. Any thread. */
public final class SlotLoad {
  private static final Duration WINDOW = Duration.ofSeconds(3);

  private final AtomicLongArray counts = new AtomicLongArray(HashSlot.COUNT);
  private final AtomicInteger askers = new AtomicInteger();

  SlotLoad() {}

  void count(int slot) {
    if (askers.get() > 0 && slot >= 0) {
      counts.incrementAndGet(slot);
    }
  }

  /** Waits for a few seconds; the requests of that time, by slot. */
  public List<Long> measure() throws InterruptedException {
    long[] before = IntStream.range(0, HashSlot.COUNT).mapToLong(counts::get).toArray();
    askers.incrementAndGet();
    try {
      Thread.sleep(WINDOW);
    } finally {
      askers.decrementAndGet();
    }
    return IntStream.range(0, HashSlot.COUNT)
        .mapToObj(slot -> counts.get(slot) - before[slot])
        .toList();
  }
}
