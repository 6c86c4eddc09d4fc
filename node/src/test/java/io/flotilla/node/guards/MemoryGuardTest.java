package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class MemoryGuardTest {
  private boolean boundedCache;
  private MemoryGuard guard = new MemoryGuard(100_000, 80, () -> boundedCache);

  private boolean rejectsAt(long liveBytes) {
    return rejectsAt(liveBytes, 0);
  }

  private boolean rejectsAt(long liveBytes, long expectedBytes) {
    guard.update(liveBytes, expectedBytes);
    return guard.isFull();
  }

  @Test
  void writesResumeWithHysteresis() {
    assertThat(rejectsAt(84_999)).isFalse();
    assertThat(rejectsAt(85_000)).isTrue();
    assertThat(rejectsAt(80_000)).isTrue();
    assertThat(rejectsAt(79_999)).isFalse();
    assertThat(rejectsAt(84_999)).isFalse();
  }

  @Test
  void writesResumeOnceTheExpectedMemoryFits() {
    assertThat(rejectsAt(73_000, 12_000)).isTrue();
    assertThat(rejectsAt(70_000, 12_000)).isFalse();
  }

  @Test
  void cacheGarbageDoesNotRejectWrites() {
    boundedCache = true;
    assertThat(rejectsAt(88_000)).isFalse();
    assertThat(rejectsAt(97_000)).isTrue();
  }

  @Test
  void extremeThresholdsTakeEffect() {
    guard = new MemoryGuard(100_000, 10, () -> false);
    assertThat(rejectsAt(15_000)).isTrue();
    guard = new MemoryGuard(100_000, 95, () -> false);
    assertThat(rejectsAt(97_000)).isTrue();
  }
}
