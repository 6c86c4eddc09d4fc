package io.flotilla.node.shard.lease;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class HoldTest {
  @Test
  void throttledFollowerDelaysAboutOneCommitInFiveSeconds() {
    assertThat(pausesWithLease(400)).isBetween(4, 7);
  }

  @Test
  void followerThatPausesRarelyKeepsItsLease() {
    assertThat(pausesWithLease(2000)).isEqualTo(10);
  }

  /** Commits each millisecond for 20 s. The follower stops for the last 100 ms of each period. */
  private static int pausesWithLease(int periodMillis) {
    Hold hold = new Hold(0, 0);
    int count = 0;
    long matchIndex = 0;
    for (long index = 0; index < 20_000; index++) {
      long nanos = index * 1_000_000;
      long untilPause = periodMillis - 100 - index % periodMillis;
      if (untilPause > 0) {
        matchIndex = index;
        if (index % 10 == 0) {
          hold.extend(nanos, matchIndex, index);
        }
      }
      if (hold.remainingNanos(nanos) > 0) {
        hold.recordProgress(nanos, matchIndex, index);
        count += untilPause == 0 ? 1 : 0;
      }
    }
    return count;
  }
}
