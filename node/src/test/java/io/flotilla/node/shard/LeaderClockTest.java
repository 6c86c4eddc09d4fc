package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.timing.MajorityClock;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

/** Timestamps must not go backward, stop or jump, whatever the cluster's time does. */
final class LeaderClockTest {
  private static final long MILLI = 1_000_000;

  private long nanos = 77;
  private long wall = 1_000_000;
  private final List<Long> alarms = new ArrayList<>();
  private long term;
  private boolean isTimeKnown = true;
  private final LeaderClock clock =
      new LeaderClock(() -> nanos, () -> wall, () -> isTimeKnown, () -> term, alarms::add);

  private void elect(long replicatedMillis) {
    clock.applied(++term, replicatedMillis);
    clock.nowMillis();
  }

  private void advance(long millis) {
    nanos += millis * MILLI;
    wall += millis;
  }

  @Test
  void startsAtWallClockIfReplicatedClockIsEarlier() {
    elect(500_000);
    assertThat(clock.nowMillis()).isEqualTo(1_000_000);
    advance(250);
    assertThat(clock.nowMillis()).isEqualTo(1_000_250);
    assertThat(alarms).isEmpty();
  }

  @Test
  void startsAtReplicatedClockIfWallClockIsEarlier() {
    elect(1_000_900);
    assertThat(clock.nowMillis()).isEqualTo(1_000_900);
    advance(1000);
    assertThat(clock.nowMillis()).as("a tenth slower than the wall clock").isEqualTo(1_001_800);
    for (int i = 0; i < 20; i++) {
      advance(1000);
      clock.nowMillis();
    }
    assertThat(clock.nowMillis()).as("the clocks have converged").isEqualTo(wall);
  }

  @Test
  void findsTheMicrosecondsOfATruncatedWallClock() {
    long micros = wall * 1000 + 700;
    elect(0);
    for (int i = 0; i < 5000; i++) {
      micros += 37;
      nanos += 37_000;
      wall = micros / 1000;
      clock.nowMillis();
    }

    assertThat(clock.nowMicros()).isBetween(micros - 5, micros);
  }

  @Test
  void forwardJumpIsSlewedAndRaisesOneAlarm() {
    elect(0);
    wall += 3_600_000;
    advance(10_000);
    assertThat(clock.nowMillis()).isEqualTo(1_011_000);
    advance(10_000);
    assertThat(clock.nowMillis()).isEqualTo(1_022_000);
    assertThat(alarms).hasSize(1).allMatch(ahead -> ahead < -3_500_000);
  }

  @Test
  void backwardJumpDoesNotStopTime() {
    elect(0);
    wall -= 3_600_000;
    advance(10_000);
    assertThat(clock.nowMillis()).isEqualTo(1_009_000);
    assertThat(alarms).hasSize(1).allMatch(ahead -> ahead > 3_500_000);
  }

  @Test
  void replicatedClockFarAheadRaisesAlarmAtElection() {
    elect(1_000_000 + MajorityClock.SKEW_ALARM_MILLIS + 1);
    assertThat(alarms).containsExactly(MajorityClock.SKEW_ALARM_MILLIS + 1);
  }

  @Test
  void replicatedClockOfAnEarlierTermDoesNotCount() {
    elect(9_000_000);
    term++;
    assertThat(clock.nowMillis()).as("an unapplied entry may reset it").isEqualTo(1_000_000);
    clock.applied(term, 9_000_000);
    assertThat(clock.nowMillis()).isEqualTo(9_000_000);
  }

  @Test
  void doesNotStartUntilTheTimeIsKnown() {
    isTimeKnown = false;
    wall = 9_000_000;
    elect(500_000);
    assertThat(clock.nowMicros()).isZero();
    wall = 1_000_000;
    isTimeKnown = true;
    assertThat(clock.nowMillis()).isEqualTo(1_000_000);
  }

  @Test
  void resetOutlastsEntriesWithTheOldTime() {
    elect(9_000_000);
    assertThat(clock.reset(term - 1)).isEqualTo(9_000_000);
    assertThat(clock.reset(term)).isEqualTo(1_000_000);
    clock.applied(term, 9_000_000);
    assertThat(clock.nowMillis()).isEqualTo(1_000_000);
    assertThat(clock.aheadMillis()).isEqualTo(8_000_000);
    clock.applied(term, 1_000_000);
    assertThat(clock.aheadMillis()).isZero();
  }

  @Property(tries = 300)
  void advancesBetweenNineAndElevenTenthsOfNanoTime(
      @ForAll @Size(min = 1, max = 60) List<@LongRange(min = 0, max = 3_000_000_000L) Long> steps,
      @ForAll @LongRange(min = -10_000_000, max = 10_000_000) long wallJump) {
    elect(0);
    long begin = clock.nowMillis();
    long beginNanos = nanos;
    long last = begin;
    wall += wallJump;
    for (long step : steps) {
      nanos += step;
      long now = clock.nowMillis();
      assertThat(now).isGreaterThanOrEqualTo(last);
      last = now;
    }
    long elapsed = nanos - beginNanos;
    assertThat((last - begin + 1) * MILLI).isGreaterThanOrEqualTo(elapsed - elapsed / 10);
    assertThat((last - begin - 1) * MILLI).isLessThanOrEqualTo(elapsed + elapsed / 10);
  }
}
