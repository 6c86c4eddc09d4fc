package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.flotilla.bench.server.BenchException;
import org.junit.jupiter.api.Test;

/**
 * These statistics decide whether a change is a regression, so they must be correct even for few
 * pairs.
 */
final class PairedRatiosTest {
  @Test
  void medianIgnoresTemporarySlowdown() {
    PairedRatios ratios = new PairedRatios();
    ratios.add(100, 100);
    ratios.add(20, 20); // both were slow
    ratios.add(30, 100); // only one of the two rounds was slow
    ratios.add(98, 100);
    ratios.add(102, 100);

    assertThat(ratios.median()).isEqualTo(1.0);
    assertThat(ratios.lowerQuartile()).isCloseTo(0.98, within(1e-9));
    assertThat(ratios.upperQuartile()).isCloseTo(1.0, within(1e-9));
  }

  @Test
  void quartilesInterpolateForEvenCount() {
    PairedRatios ratios = new PairedRatios();
    for (int ratio = 4; ratio >= 1; ratio--) {
      ratios.add(ratio, 1);
    }

    assertThat(ratios.lowerQuartile()).isEqualTo(1.75);
    assertThat(ratios.median()).isEqualTo(2.5);
    assertThat(ratios.upperQuartile()).isEqualTo(3.25);
  }

  @Test
  void rejectsZeroRate() {
    PairedRatios ratios = new PairedRatios();

    assertThatThrownBy(() -> ratios.add(1, 0)).isInstanceOf(BenchException.class);
    assertThatThrownBy(ratios::median).isInstanceOf(BenchException.class);
  }
}
