package io.flotilla.statemachine.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Verifies that the fuzzer can fail. With a second state machine as the oracle, it finds and
 * minimizes injected bugs, and finds nothing without them.
 */
@Tag("slow")
class FuzzerFindsFaultsTest {
  private static Fuzzer.Outcome run(InjectedBug bug, long commands) {
    try (StateMachineOracle oracle =
        new StateMachineOracle(
            new io.flotilla.statemachine.command.CommandTable(
                io.flotilla.statemachine.commands.CommandGroups.ALL))) {
      return new Fuzzer(oracle, Fuzzer.commandGroups(), bug)
          .run(new Fuzzer.RunOptions(7, commands, null, 1), finding -> {}, progress -> {});
    }
  }

  @Test
  void identicalStateMachinesDoNotDiffer() {
    Fuzzer.Outcome outcome = run(InjectedBug.NONE, 60_000);
    assertThat(outcome.findings()).isEmpty();
    assertThat(outcome.commands()).isGreaterThanOrEqualTo(60_000);
  }

  @ParameterizedTest
  @CsvSource({
    "MISCOUNT, REPLY ZCOUNT, 2",
    "LOST_WRITE, REPLY, 5",
    "DIFFERENT_MESSAGE, REPLY HSETNX, 2",
    "BROKEN, FAULT SINTERSTORE, 1"
  })
  void injectedBugsAreFoundAndMinimized(InjectedBug bug, String signature, int steps) {
    Fuzzer.Outcome outcome = run(bug, 400_000);
    assertThat(outcome.findings()).hasSize(1);
    Minimizer.MinimizedCase minimized = outcome.findings().getFirst().minimized();
    assertThat(minimized.difference().signature()).startsWith(signature);
    assertThat(minimized.steps()).as(Report.transcript(minimized)).hasSizeLessThanOrEqualTo(steps);
    assertThat(minimized.steps().stream().mapToLong(Step::weight).sum())
        .as(Report.transcript(minimized))
        .isLessThan(90);
  }
}
