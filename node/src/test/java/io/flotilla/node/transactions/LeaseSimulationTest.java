package io.flotilla.node.transactions;

import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the real leases, local reads and forwarding in simulated time. {@link LeaseBugsTest} shows
 * that the scenarios detect a violation of each rule.
 */
final class LeaseSimulationTest {
  @ParameterizedTest
  @EnumSource
  void scenarioHasNoViolation(LeaseScenario scenario) {
    int seeds = TestScale.of(scenario == LeaseScenario.OVERLAPPING_FAULTS ? 30 : 4);
    for (int i = 0; i < Integer.getInteger("simulation.seeds", seeds); i++) {
      long seed = TestSeed.get() + i;
      try {
        scenario.accept(seed);
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError(
            "repeat with -Dtests.seed=" + seed + " -Dsimulation.seeds=1: " + e, e);
      }
    }
  }
}
