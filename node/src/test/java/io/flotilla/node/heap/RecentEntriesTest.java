package io.flotilla.node.heap;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class RecentEntriesTest {
  private final MemoryPool pool = new MemoryPool(24 << 20);
  private final RecentEntries<Integer> log = new RecentEntries<>(pool, entry -> 100_000);

  @Test
  void poolLimitsALongLog() {
    IntStream.range(0, 1000).forEach(entry -> log.add(entry, Integer.MAX_VALUE));

    assertThat(log.stream()).hasSize(10).startsWith(999, 998);
    assertThat(pool.reservedBytes()).isBetween(1_000_000L, 1L << 20);
  }

  @Test
  void removedEntriesReleaseTheirMemory() {
    IntStream.range(0, 5).forEach(entry -> log.add(entry, 2));
    log.remove(3);
    log.remove(4);

    assertThat(log.size()).isZero();
    assertThat(pool.reservedBytes()).isZero();
  }
}
