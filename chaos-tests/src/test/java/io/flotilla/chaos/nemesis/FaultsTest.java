package io.flotilla.chaos.nemesis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Concurrent faults are healed in an order in which none waits for another. */
class FaultsTest {
  /**
   * Regression for seed 703: the harness waited for a node that was paused after SIGTERM, before it
   * exited.
   */
  @ParameterizedTest
  @ValueSource(strings = {"pause", "pause-long", "stutter", "disk-full"})
  void faultsThatBlockExitOrStartupAreHealedFirst(String name) {
    assertThat(Faults.healOrder(name))
        .isLessThan(Faults.healOrder("stop"))
        .isLessThan(Faults.healOrder("kill"));
  }

  @Test
  void replacementIsHealedLast() {
    assertThat(Faults.all().keySet())
        .allSatisfy(name ->
            assertThat(Faults.healOrder(name)).isLessThanOrEqualTo(Faults.healOrder("replace")));
    assertThat(Faults.healOrder("stop")).isLessThan(Faults.healOrder("replace"));
  }
}
