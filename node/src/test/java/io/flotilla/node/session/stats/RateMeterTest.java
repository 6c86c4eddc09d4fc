package io.flotilla.node.session.stats;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A rate that is wrong, or that jumps when counters are reset, triggers false alerts. */
class RateMeterTest {
  private final RateMeter rate = new RateMeter();
  private long nanos =
      Long.MAX_VALUE - TimeUnit.SECONDS.toNanos(2); // wraps around, as nanoTime may

  private void sample(long count) {
    rate.sample(count, nanos);
    nanos += TimeUnit.SECONDS.toNanos(1);
  }

  @Test
  void isZeroBeforeSecondSample() {
    assertThat(rate.perSecond()).isZero();
    sample(1000);
    assertThat(rate.perSecond()).isZero();
  }

  @Test
  void coversLastThreeSeconds() {
    sample(0);
    sample(100);
    assertThat(rate.perSecond()).isEqualTo(100);
    sample(500);
    sample(600);
    assertThat(rate.perSecond()).isEqualTo(200);
    sample(600);
    sample(600);
    assertThat(rate.perSecond()).isEqualTo(33);
    sample(600);
    assertThat(rate.perSecond()).isZero();
  }

  @Test
  void restartsWhenCounterIsReset() {
    sample(5000);
    sample(6000);
    sample(10);
    assertThat(rate.perSecond()).isZero();
    sample(60);
    assertThat(rate.perSecond()).isEqualTo(50);
  }
}
