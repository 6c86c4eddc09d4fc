package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RetryBudgetTest {
  private static final class FakeTime implements RetryBudget.Time {
    final List<Long> pausesMillis = new ArrayList<>();
    long nanos = Long.MAX_VALUE - 1; // System.nanoTime() may overflow.

    @Override
    public long nanoTime() {
      return nanos;
    }

    @Override
    public void sleep(Duration time) {
      pausesMillis.add(time.toMillis());
      nanos += time.toNanos();
    }
  }

  private final FakeTime time = new FakeTime();
  private final RetryBudget budget = new RetryBudget(Duration.ofMillis(100), time);

  @Test
  void backsOffUntilTheBudgetRunsOut() {
    assertThat(budget.retryUntil(() -> false)).isFalse();
    assertThat(time.pausesMillis).containsExactly(2L, 4L, 8L, 16L, 32L, 32L, 32L);
  }

  @Test
  void slowAttemptsUseUpTheBudget() throws InterruptedException {
    int attempts = 0;
    do {
      attempts++;
      time.nanos += Duration.ofMillis(40).toNanos();
    } while (budget.awaitRetry(Duration.ofMillis(1)));
    assertThat(attempts).isEqualTo(3);
  }

  @Test
  void triesOnceWithoutAnyBudget() {
    assertThat(new RetryBudget(Duration.ZERO, time).retryUntil(() -> true)).isTrue();
    assertThat(time.pausesMillis).isEmpty();
  }
}
