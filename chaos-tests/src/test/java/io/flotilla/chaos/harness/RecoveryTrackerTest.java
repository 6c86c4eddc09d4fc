package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

final class RecoveryTrackerTest {
  private final RecoveryTracker recovery = new RecoveryTracker();

  private Result.Event stop(long fromMillis, long gapMillis) {
    long toMillis = fromMillis + gapMillis;
    Result.Event event =
        new Result.Event("stop", "n1", fromMillis, toMillis, gapMillis, recovery.hasRecovered());
    recovery.onHealed(toMillis);
    return event;
  }

  @Test
  void outagesThatBeginDuringARestartAreExcludedFromTheMedian() {
    Result.Event first = stop(0, 300);
    recovery.onStatus(1_000, false);
    Result.Event duringRestart = stop(2_000, 18_000);
    Result.Event beforeAnyStatus = stop(21_000, 22_000);
    recovery.onStatus(60_000, true);
    Result.Event last = stop(61_000, 400);

    assertThat(Summary.FaultStats.of(List.of(first, duringRestart, beforeAnyStatus, last)))
        .isEqualTo(new Summary.FaultStats(4, 2, 400, 400, 22_000));
  }

  @Test
  void statusRequestedBeforeTheHealingShowsNoRecovery() {
    recovery.onHealed(5_000);
    recovery.onStatus(4_000, true);

    assertThat(recovery.hasRecovered()).isFalse();
  }
}
