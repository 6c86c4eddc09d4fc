package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.PriorityQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class CheckPacerTest {
  private static final long STEP = 100_000;
  private static final long SECOND = 1_000_000_000;

  private final CheckPacer pacer = new CheckPacer(0);

  @ParameterizedTest
  @ValueSource(ints = {1, 16})
  void shardsShareQuarterOfOneCpuAfterLongIdleTime(int shards) {
    long start = 3600 * SECOND;
    PriorityQueue<Long> nextSteps = new PriorityQueue<>(Collections.nCopies(shards, start));
    long busy = 0;
    while (nextSteps.element() < start + 10 * SECOND) {
      long now = nextSteps.remove();
      nextSteps.add(now + STEP + pacer.pauseAfter(now, now + STEP));
      busy += STEP;
    }
    assertThat(busy / (10.0 * SECOND)).isBetween(0.25, 0.26);
  }

  @Test
  void shortCheckDoesNotPause() {
    for (long now = 0; now < SECOND / 20; now += STEP) {
      assertThat(pacer.pauseAfter(now, now + STEP)).isZero();
    }
  }

  @Test
  void suspendedStepIsNotFollowedByLongPause() {
    assertThat(pacer.pauseAfter(0, 10 * SECOND)).isZero();
  }
}
