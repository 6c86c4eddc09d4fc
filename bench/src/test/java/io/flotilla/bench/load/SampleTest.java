package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.bench.FailoverBenchmark;
import io.flotilla.bench.Report;
import io.flotilla.bench.server.BenchException;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The median is an actual measurement: for an even count, the lower of the middle two. */
final class SampleTest {
  private static Sample at(double rate) {
    return new Sample(rate, 1, 2, 3);
  }

  @Test
  void medianOfOddAndEvenNumbers() {
    assertThat(Sample.median(List.of(at(3), at(1), at(2)))).isEqualTo(at(2));
    assertThat(Sample.median(List.of(at(4), at(1), at(3), at(2)))).isEqualTo(at(2));
    assertThat(Report.median(List.of(0.3, 0.1, 0.2))).isEqualTo(0.2);
    assertThatThrownBy(() -> Sample.median(List.of())).isInstanceOf(BenchException.class);
  }

  @Test
  void keyOfSlotHashesToThatSlot() {
    assertThat(HashSlot.of(Ascii.bytes(FailoverBenchmark.keyOfSlot(5_460)))).isEqualTo(5_460);
  }
}
