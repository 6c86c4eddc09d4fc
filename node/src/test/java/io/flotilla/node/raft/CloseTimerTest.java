package io.flotilla.node.raft;

import static io.flotilla.node.raft.CloseTimer.DRAIN_MILLIS_MAX;
import static io.flotilla.node.raft.CloseTimer.REPORT_MILLIS_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class CloseTimerTest {
  @Test
  void drainTimeDoesNotCountTowardReportTimeout() {
    CloseTimer timer = new CloseTimer(true, 0);
    long closedAt = 10 * REPORT_MILLIS_MAX;

    assertThat(timer.isOverdue(true, closedAt - 1)).isFalse();
    assertThat(timer.isOverdue(false, closedAt)).isFalse();
    assertThat(timer.isOverdue(false, closedAt + REPORT_MILLIS_MAX)).isFalse();
    assertThat(timer.isOverdue(false, closedAt + REPORT_MILLIS_MAX + 1)).isTrue();
  }

  @Test
  void eachPhaseTimesOut() {
    assertThat(new CloseTimer(false, 0).isOverdue(false, REPORT_MILLIS_MAX + 1)).isTrue();
    assertThat(new CloseTimer(true, 0).isOverdue(true, DRAIN_MILLIS_MAX + 1)).isTrue();
  }
}
