package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.api.Test;

final class ExplicitCollectorTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final Deque<Runnable> requested = new ArrayDeque<>();
  private long nanos;

  private ExplicitCollector collector(boolean concurrent) {
    return new ExplicitCollector(concurrent, () -> nanos += SECOND, requested::add, () -> nanos);
  }

  private void requestFor(long seconds, ExplicitCollector collector, boolean writesBlocked) {
    for (long i = 0; i < seconds; i++) {
      nanos += SECOND;
      collector.update(true, writesBlocked);
    }
  }

  @Test
  void concurrentCyclesRunOneAtATime() {
    ExplicitCollector collector = collector(true);
    requestFor(10, collector, false);
    requested.remove().run();
    collector.update(false, true);
    assertThat(requested).isEmpty();
  }

  @Test
  void fullCollectionsRunRarelyAndOnlyWhileWritesAreBlocked() {
    ExplicitCollector collector = collector(false);
    requestFor(1000, collector, false);
    assertThat(requested).isEmpty();
    requestFor(ExplicitCollector.MIN_FULL_DELAY.toSeconds(), collector, true);
    requested.remove().run();
    requestFor(99, collector, true);
    assertThat(requested).isEmpty();
    requestFor(1, collector, true);
    assertThat(requested).hasSize(1);
  }
}
