package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.Test;

/**
 * A full heap stops every replica. But the usage after a collection includes dead objects, and a
 * guard that mistook them for data would reject writes needlessly or forever.
 */
final class MemoryGuardTest {
  private static final long HEAP = 100_000;
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final Deque<LongConsumer> requested = new ArrayDeque<>();
  private long nanos = -5; // the clock may start at any value
  private long pauseNanos;
  private boolean boundedCache;
  private final MemoryGuard memory =
      new MemoryGuard(HEAP, 80, () -> boundedCache, requested::add, () -> nanos);

  private void advance(long seconds) {
    for (int i = 0; i < seconds; i++) {
      nanos += SECOND;
      memory.evaluate();
    }
  }

  /** Completes a requested collection with the given remaining usage. */
  private void collect(long usedAfter) {
    memory.onCollection(usedAfter);
    requested.remove().accept(pauseNanos);
  }

  /** Advances to ten seconds after the last collection; one second has already passed. */
  private void advanceUntilGcRequested() {
    advance(8);
    assertThat(requested).isEmpty();
    advance(1);
    assertThat(requested).hasSize(1);
  }

  private void fill() {
    memory.onCollection(82_000);
    collect(81_000);
    advance(1);
    assertThat(memory.isFull()).isTrue();
  }

  /**
   * Regression: a cache under constant writes returned OOM because of keys that it had already
   * evicted.
   */
  @Test
  void cacheGarbageDoesNotRejectWrites() {
    boundedCache = true;
    memory.onCollection(88_000);
    advance(100);
    assertThat(memory.isFull()).isFalse();
    assertThat(requested).isEmpty();
    memory.onCollection(97_000);
    assertThat(memory.isFull()).isTrue();
  }

  @Test
  void noGcOrRejectionBelowThreshold() {
    memory.onCollection(79_999);
    advance(100);
    assertThat(memory.isFull()).isFalse();
    assertThat(requested).isEmpty();
  }

  @Test
  void gcIsForcedBeforeRejectingWrites() {
    memory.onCollection(80_000);
    assertThat(requested).hasSize(1);
    advance(100);
    assertThat(memory.isFull()).as("the collection is still running").isFalse();
    assertThat(requested).as("one at a time").hasSize(1);
    collect(80_000);
    assertThat(memory.isFull()).as("a lower usage may still be reported").isFalse();
    advance(1);
    assertThat(memory.isFull()).isTrue();
    assertThat(memory.liveBytes()).isEqualTo(80_000);
  }

  @Test
  void effectiveGcKeepsAcceptingWrites() {
    memory.onCollection(84_000);
    collect(50_000);
    advance(1);
    assertThat(memory.isFull()).isFalse();
    memory.onCollection(84_000);
    advance(7);
    assertThat(memory.isFull()).as("needs a new collection to confirm").isFalse();
    assertThat(requested).as("no more often than every 10 s").isEmpty();
    advance(2);
    assertThat(requested).hasSize(1);
  }

  @Test
  void lowerUsageReportedAfterGcCounts() {
    memory.onCollection(82_000);
    collect(81_000);
    memory.onCollection(79_000);
    memory.onCollection(81_000);
    advance(5);
    assertThat(memory.isFull()).isFalse();
  }

  @Test
  void rejectsImmediatelyFarAboveThreshold() {
    memory.onCollection(85_000);
    assertThat(memory.isFull()).isTrue();
    assertThat(requested).as("needed to detect when to accept writes again").hasSize(1);
  }

  @Test
  void garbageThatReturnsAfterAHelpfulCollectionIsCollectedWithinSeconds() {
    pauseNanos = SECOND / 10;
    memory.onCollection(82_000);
    collect(5_000);
    advance(1);

    memory.onCollection(90_000);
    assertThat(memory.isFull()).isTrue();
    assertThat(requested).isEmpty();
    advance(1);

    assertThat(requested).hasSize(1);
    collect(5_000);
    assertThat(memory.isFull()).isFalse();
  }

  @Test
  void writesResumeWithHysteresis() {
    fill();
    memory.onCollection(76_500);
    assertThat(memory.isFull()).as("within the margin").isTrue();
    memory.onCollection(75_900);
    assertThat(memory.isFull()).isFalse();
    memory.onCollection(79_000);
    assertThat(memory.isFull()).isFalse();
  }

  /** While writes are rejected nothing allocates, so the JVM runs no collections of its own. */
  @Test
  void forcesGcEveryTenSecondsWhileRejecting() {
    fill();
    for (int i = 0; i < 5; i++) {
      advanceUntilGcRequested();
      collect(81_000);
      advance(1);
    }
    advanceUntilGcRequested();
    collect(40_000);
    assertThat(memory.isFull()).isFalse();
    advance(100);
    assertThat(requested).isEmpty();
  }

  /**
   * A heap of many gigabytes pauses for seconds, and the node would lose its leaderships each time.
   */
  @Test
  void longPausesReduceGcFrequency() {
    memory.onCollection(82_000);
    pauseNanos = 3 * SECOND;
    collect(81_000);
    advance(1);
    assertThat(memory.isFull()).isTrue();
    advance(298);
    assertThat(requested).as("100 times the 3 s pause").isEmpty();
    advance(1);
    assertThat(requested).hasSize(1);
  }

  /** A forced collection would abort the ones that are freeing dead objects. */
  @Test
  void unforcedCollectionsReduceGcFrequency() {
    fill();
    for (int i = 0; i < 13; i++) {
      advance(2);
      memory.onCollection(81_000);
    }
    assertThat(requested).isEmpty();
    advance(3);
    assertThat(requested).hasSize(1);
  }
}
