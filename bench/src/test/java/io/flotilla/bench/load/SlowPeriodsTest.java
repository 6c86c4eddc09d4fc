package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.bench.load.SlowPeriods.Period;
import org.junit.jupiter.api.Test;

/** Tests how slow requests are grouped. */
class SlowPeriodsTest {
  @Test
  void overlappingWaitsFormOnePeriod() {
    SlowPeriods periods = new SlowPeriods(5);
    periods.add(0, 5);
    periods.add(10, 20);
    periods.add(15, 22);
    periods.add(30, 40);
    assertThat(periods.toList())
        .containsExactly(new Period(10, 22, 2, 10), new Period(30, 40, 1, 10));

    periods.add(8, 50);
    assertThat(periods.toList()).containsExactly(new Period(8, 50, 4, 42));
  }
}
