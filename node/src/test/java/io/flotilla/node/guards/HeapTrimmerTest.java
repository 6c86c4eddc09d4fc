package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

final class HeapTrimmerTest {
  private static final long MIB = 1 << 20;

  private final FakeCollector collector = new FakeCollector();
  private long dataBytes;
  private long nanos;
  private final HeapTrimmer trimmer = new HeapTrimmer(collector, () -> dataBytes, () -> nanos);

  private static final class FakeCollector implements HeapTrimmer.Collector {
    private long committed = 64 * MIB;
    private long allocated;
    private long cycles;
    private boolean trimming;

    @Override
    public long committedBytes() {
      return committed;
    }

    @Override
    public long allocatedBytes() {
      return allocated;
    }

    @Override
    public long cycles() {
      return cycles;
    }

    @Override
    public void setTrimming(boolean enabled) {
      trimming = enabled;
    }
  }

  private boolean trimsAfter(Duration time, long allocatedMib) {
    nanos += time.toNanos();
    collector.allocated += allocatedMib * MIB;
    trimmer.tick();
    return collector.trimming;
  }

  private boolean trimsWhenIdle() {
    return trimsAfter(HeapTrimmer.PERIOD, 1);
  }

  private boolean trimsUnderLoad() {
    return trimsAfter(HeapTrimmer.PERIOD, 100);
  }

  private void trimTo(long committedMib) {
    collector.committed = 2 * committedMib * MIB;
    assertThat(trimsWhenIdle()).isTrue();
    collector.committed = committedMib * MIB;
    collector.cycles++;
    assertThat(trimsWhenIdle()).isTrue();
    collector.cycles++;
    assertThat(trimsWhenIdle()).isFalse();
  }

  @Test
  void unchangedHeapIsNeverTrimmed() {
    assertThat(trimsAfter(Duration.ofHours(1), 100)).isFalse();
    trimTo(1000);
    collector.committed += 90 * MIB;
    assertThat(trimsAfter(Duration.ofHours(1), 100)).isFalse();
  }

  @Test
  void loadPostponesAndInterruptsTrimming() {
    collector.committed = 500 * MIB;
    assertThat(trimsUnderLoad()).isFalse();
    assertThat(trimsWhenIdle()).isFalse();
    assertThat(trimsAfter(HeapTrimmer.MIN_IDLE_TIME, 1)).isTrue();
    assertThat(trimsUnderLoad()).isFalse();
    assertThat(trimsWhenIdle()).isFalse();
    assertThat(trimsAfter(HeapTrimmer.MIN_IDLE_TIME, 1)).isTrue();
  }

  @Test
  void heapThatASteadyLightLoadGrowsIsRarelyTrimmed() {
    growUnderLightLoad();
    assertThat(trimsAfter(Duration.ofHours(1), 36_000)).isTrue();
  }

  @Test
  void heapIsTrimmedWhenALightLoadEnds() {
    growUnderLightLoad();
    assertThat(trimsWhenIdle()).isTrue();
  }

  @Test
  void lightLoadAfterAHeavyOneIsNotInterrupted() {
    trimTo(100);
    for (int i = 0; i < 60; i++) {
      assertThat(trimsUnderLoad()).isFalse();
    }
    collector.committed = 400 * MIB;
    for (int i = 0; i < 600; i++) {
      assertThat(trimsAfter(HeapTrimmer.PERIOD, 4)).isFalse();
    }
    assertThat(trimsWhenIdle()).isTrue();
  }

  private void growUnderLightLoad() {
    trimTo(100);
    collector.committed = 400 * MIB;
    for (int i = 0; i < 600; i++) {
      assertThat(trimsAfter(HeapTrimmer.PERIOD, 4 + i % 3)).isFalse();
    }
  }

  @Test
  void deletedDataIsReturnedAfterTheMinimumInterval() {
    dataBytes = 900 * MIB;
    trimTo(1000);
    dataBytes = 0;
    assertThat(trimsWhenIdle()).isFalse();
    assertThat(trimsAfter(HeapTrimmer.MIN_INTERVAL, 1)).isTrue();
  }

  @Test
  void deletedDataIsReturnedInAShortPause() {
    dataBytes = 900 * MIB;
    assertThat(trimsUnderLoad()).isFalse();
    dataBytes = 0;
    assertThat(trimsWhenIdle()).isTrue();
  }
}
