package io.flotilla.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the bucketing of durations and their export to Prometheus. */
final class DurationHistogramTest {
  @Test
  void durationFallsInSmallestFittingBucket() {
    for (int i = 0; i < DurationHistogram.BUCKETS - 1; i++) {
      long upper = DurationHistogram.upperNanos(i);
      assertThat(DurationHistogram.bucket(upper)).as("%s ns", upper).isEqualTo(i);
      assertThat(DurationHistogram.bucket(upper + 1)).as("%s ns", upper + 1).isEqualTo(i + 1);
    }
    assertThat(DurationHistogram.bucket(0)).isZero();
    assertThat(DurationHistogram.bucket(Long.MAX_VALUE)).isEqualTo(DurationHistogram.BUCKETS - 1);
  }

  @Test
  void countsSumsAndResets() {
    DurationHistogram durations = new DurationHistogram();
    durations.record(1_000);
    durations.record(2_000_000);
    durations.record(2_000_001);
    assertThat(durations.count()).isEqualTo(3);
    assertThat(durations.sumNanos()).isEqualTo(4_001_001);
    assertThat(durations.count(0)).isEqualTo(1);
    assertThat(durations.count(DurationHistogram.bucket(2_000_000))).isEqualTo(2);
    durations.reset();
    assertThat(durations.count()).isZero();
    assertThat(durations.sumNanos()).isZero();
  }

  @Test
  void exportsOneHistogramPerLabel() {
    try (NodeMetrics metrics = new NodeMetrics()) {
      DurationHistogram gets = new DurationHistogram();
      DurationHistogram sets = new DurationHistogram();
      DurationHistogram more = new DurationHistogram();
      metrics.durations(
          "flotilla_test_seconds",
          "Seconds of tests.",
          "family",
          Map.of("read", List.of(gets), "write", List.of(sets, more)));
      gets.record(1_000_000);
      sets.record(3_000_000);
      more.record(5_000_000_000L);
      String page = metrics.scrape();
      assertThat(page)
          .contains("# TYPE flotilla_test_seconds histogram")
          .contains("flotilla_test_seconds_count{family=\"read\"} 1")
          .contains("flotilla_test_seconds_count{family=\"write\"} 2")
          .contains("flotilla_test_seconds_sum{family=\"write\"} 5.003")
          .contains("flotilla_test_seconds_bucket{family=\"write\",le=\"0.004194304\"} 1")
          .contains("flotilla_test_seconds_bucket{family=\"write\",le=\"+Inf\"} 2");
    }
  }

  @Test
  void percentileOverestimatesByAtMostOneEighth() {
    DurationHistogram durations = new DurationHistogram();
    for (long i = 1; i <= 100; i++) {
      durations.record(i * i * i * 1024);
    }
    for (long i = 1; i <= 100; i++) {
      assertThat(durations.percentileNanos((double) i))
          .isBetween(i * i * i * 1024, i * i * i * 1152);
    }
  }
}
