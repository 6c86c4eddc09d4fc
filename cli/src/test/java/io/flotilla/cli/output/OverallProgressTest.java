package io.flotilla.cli.output;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class OverallProgressTest {
  @Test
  void risesSteadilyThroughEmptyAndRepeatedPhasesAndEndsAtOne() {
    OverallProgress progress = new OverallProgress(/* checks= */ false, /* loads= */ true);
    progress.begin("Reading logs");
    for (String phase : List.of("Replaying", "Reading logs", "Replaying", "Writing", "Loading")) {
      double before = progress.fraction();
      progress.begin(phase);
      progress.update(0);
      assertThat(progress.fraction()).isEqualTo(before);
      progress.update(1);
      assertThat(progress.fraction()).isGreaterThan(before);
    }
    assertThat(progress.fraction()).isCloseTo(1, within(1e-9));
  }

  @Test
  void estimateCoversTheLaterPhases() {
    OverallProgress progress = new OverallProgress(/* checks= */ false, /* loads= */ true);
    long dayLater = System.nanoTime() + Duration.ofDays(1).toNanos();
    progress.begin("Replaying");
    assertThat(progress.secondsLeft(dayLater)).isNegative();

    progress.update(1);

    assertThat(Duration.ofSeconds(progress.secondsLeft(dayLater)).toHours()).isBetween(24L, 72L);
  }
}
