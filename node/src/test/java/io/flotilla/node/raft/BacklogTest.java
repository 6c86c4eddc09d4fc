package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class BacklogTest {
  private final Backlog backlog = new Backlog();
  private long tick;

  @Test
  void replicaThatIsAlwaysSlightlyBehindHasNone() {
    assertThat(run(100, 2)).containsOnly(false);
  }

  @Test
  void steadyLagCountsWithoutInterruptionUntilItEnds() {
    assertThat(run(6, 20)).containsOnly(false);
    assertThat(run(100, 20)).containsOnly(true);
    assertThat(run(10, 2)).endsWith(false);
  }

  @Test
  void firstEntryAfterIdlePeriodIsNone() {
    run(1, 0);
    tick += 1000;
    assertThat(run(2, 1)).containsOnly(false);
  }

  /** Commits one entry every 100 ms, and returns the verdicts. */
  private List<Boolean> run(int ticks, int lagTicks) {
    List<Boolean> verdicts = new ArrayList<>();
    for (long end = tick + ticks; tick < end; tick++) {
      backlog.update(100 + tick - lagTicks, 100 + tick, Duration.ofMillis(100 * tick).toNanos());
      verdicts.add(backlog.exists());
    }
    return verdicts;
  }
}
