package io.flotilla.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests percentiles over intervals of cumulative histograms. */
final class IntervalPercentilesTest {
  private final DurationHistogram reads = new DurationHistogram();
  private final DurationHistogram writes = new DurationHistogram();
  private final IntervalPercentiles percentiles = new IntervalPercentiles(List.of(reads, writes));

  @Test
  void coversAllHistogramsButOnlyTheLastInterval() {
    writes.record(1_000_000_000);
    percentiles.advance();
    reads.record(100_000);
    reads.record(100_000);
    writes.record(5_000_000);
    percentiles.advance();
    assertThat(percentiles.micros(50).orElseThrow()).isBetween(100L, 113L);
    assertThat(percentiles.micros(99).orElseThrow()).isBetween(5_000L, 5_625L);
    percentiles.advance();
    assertThat(percentiles.micros(99)).isEmpty();
  }

  @Test
  void survivesAReset() {
    reads.record(100_000);
    percentiles.advance();
    reads.reset();
    reads.record(5_000_000);
    percentiles.advance();
    assertThat(percentiles.micros(50).orElseThrow()).isBetween(5_000L, 5_625L);
  }
}
