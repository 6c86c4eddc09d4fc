package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.timing.Ticker;
import io.flotilla.node.timing.Ticks;
import java.time.Duration;
import org.junit.jupiter.api.Test;

final class SchedulingDelayTest {
  private static final long MILLI = 1_000_000;

  private final SchedulingDelay delay = new SchedulingDelay(Duration.ofSeconds(1), 0);
  private long nanos;

  @Test
  void quotaOfAFifthIsMeasuredWhateverItsPhase() {
    for (long phase = 0; phase < 100 * MILLI; phase += 7 * MILLI) {
      for (int i = 0; i < 200; i++) {
        nanos = Ticks.next(nanos, SchedulingDelay.PERIOD.toNanos());
        long inPeriod = (nanos + phase) % (100 * MILLI);
        nanos += inPeriod < 20 * MILLI ? 0 : 100 * MILLI - inPeriod;
        delay.sample(nanos, false);
      }
      assertThat(delay.level().percent()).isBetween(50, 80);
      assertThat(delay.level().paused()).isFalse();
    }
  }

  @Test
  void samplesAreAligned() {
    assertThat(SchedulingDelay.PERIOD).isLessThan(Ticker.MIN_SPREAD_PERIOD);
  }

  @Test
  void slightLatenessAndTheEndOfIdlenessAreNoDelay() {
    for (int i = 0; i < 100; i++) {
      nanos = Ticks.next(nanos, SchedulingDelay.IDLE_PERIOD.toNanos()) + 5 * MILLI;
      assertThat(delay.sample(nanos, i % 2 == 0)).isZero();
    }
    assertThat(delay.level()).isEqualTo(SchedulingDelay.Level.NONE);
  }

  @Test
  void pauseOfAnElectionTimeoutIsReportedAndThenForgotten() {
    nanos += 1000 * MILLI;
    assertThat(delay.sample(nanos, true)).isEqualTo(nanos - SchedulingDelay.IDLE_PERIOD.toNanos());
    assertThat(delay.level()).isEqualTo(new SchedulingDelay.Level(23, true));
    for (int i = 0; i < 100; i++) {
      nanos += SchedulingDelay.IDLE_PERIOD.toNanos();
      delay.sample(nanos, true);
    }
    assertThat(delay.level()).isEqualTo(SchedulingDelay.Level.NONE);
  }
}
