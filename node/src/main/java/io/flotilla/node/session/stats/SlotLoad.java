package io.flotilla.node.session.stats;

import io.flotilla.statemachine.bytes.HashSlot;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/** Counts the requests to each slot, but only while a measurement is running. Thread-safe. */
public final class SlotLoad {
  private static final Duration WINDOW = Duration.ofSeconds(3);

  private final AtomicLongArray counts = new AtomicLongArray(HashSlot.COUNT);
  private final AtomicInteger measurements = new AtomicInteger();

  public SlotLoad() {}

  public void count(int slot) {
    if (measurements.get() > 0 && slot >= 0) {
      counts.incrementAndGet(slot);
    }
  }

  /** Blocks for a few seconds and returns the request count per slot during that time. */
  public List<Long> measure() throws InterruptedException {
    long[] before = IntStream.range(0, HashSlot.COUNT).mapToLong(counts::get).toArray();
    measurements.incrementAndGet();
    try {
      Thread.sleep(WINDOW);
    } finally {
      measurements.decrementAndGet();
    }
    return IntStream.range(0, HashSlot.COUNT)
        .mapToObj(slot -> counts.get(slot) - before[slot])
        .toList();
  }
}
