package io.flotilla.bench.pauses;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.bench.load.SlowPeriods.Period;
import org.junit.jupiter.api.Test;

/** Tests which cause a period of slow requests gets. */
class TimelineTest {
  private final Timeline timeline = new Timeline();

  private Cause causeOf(long start, long end) {
    return timeline.causeOf(new Period(start, end, 1, end - start));
  }

  @Test
  void collectionPrecedesTheFsyncThatItLengthens() {
    timeline.add(Cause.FSYNC, 0, 100);
    timeline.add(Cause.COLLECTION, 10, 50);

    assertThat(causeOf(0, 100)).isEqualTo(Cause.COLLECTION);
    assertThat(causeOf(45, 100)).isEqualTo(Cause.FSYNC);
    assertThat(causeOf(95, 200)).isEqualTo(Cause.UNKNOWN);
  }

  @Test
  void simultaneousPausesOfSeveralNodesCountOnce() {
    timeline.add(Cause.COLLECTION, 15, 30);
    timeline.add(Cause.COLLECTION, 10, 25);
    timeline.add(Cause.COLLECTION, 12, 28);
    assertThat(causeOf(0, 100)).isEqualTo(Cause.UNKNOWN);

    timeline.add(Cause.COLLECTION, 60, 75);
    assertThat(causeOf(0, 100)).isEqualTo(Cause.COLLECTION);
  }

  @Test
  void longEventCoversShorterOnes() {
    timeline.add(Cause.COMPILATION, 10, 11);
    timeline.add(Cause.COMPILATION, 20, 21);
    timeline.add(Cause.COMPILATION, 0, 500);

    assertThat(causeOf(300, 400)).isEqualTo(Cause.COMPILATION);
  }
}
