package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class GroupLingerTest {
  private final GroupLinger linger = new GroupLinger();

  @Test
  void aClientThatWaitsForItsRepliesIsNeverDelayed() {
    linger.started(10, 0);
    linger.replied(10, 1000);
    assertThat(linger.remainingNanos(1, 1000)).isZero();
  }

  @Test
  void aSharedConnectionWaitsUntilAllCallersAreBack() {
    linger.started(4, 0);
    linger.replied(10, 1000);
    assertThat(linger.remainingNanos(6, 1000)).isEqualTo(500);
    assertThat(linger.remainingNanos(10, 1100)).isZero();
    linger.started(10, 1100);
    linger.replied(10, 2100);
    assertThat(linger.remainingNanos(1, 2200)).isEqualTo(400);
  }

  @Test
  void aWaitThatGainsNothingIsNotRepeated() {
    linger.started(4, 0);
    linger.replied(10, 1000);
    assertThat(linger.remainingNanos(6, 1000)).isPositive();
    assertThat(linger.remainingNanos(6, 1500)).isZero();
    linger.started(6, 1500);
    linger.replied(6, 2500);
    assertThat(linger.remainingNanos(1, 2500)).isZero();
  }
}
