package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.flotilla.node.shard.ShardHistoryChecker.CodePath;
import io.flotilla.node.shard.ShardHistoryChecker.Coverage;
import io.flotilla.node.shard.ShardHistoryChecker.FaultKind;
import io.flotilla.node.shard.ShardHistoryChecker.RunResult;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.OptionalLong;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The outcomes reported to clients must be correct for every order of events, and a multithreaded
 * test never hits most orders. Here a whole shard runs without threads in a {@link SimulatedShard},
 * and a {@link ShardHistoryChecker} checks each outcome against the log.
 *
 * <p>A run is a function of its {@link Tape}. A failing run is minimized by {@link Shrinker} and
 * then printed step by step. The test runs {@code -Dsimulation.seeds} consecutive seeds, starting
 * at {@code -Dtests.seed}.
 */
final class ShardSimulationTest {
  /** Fewer seeds would miss some of the required code paths. */
  private static final int QUICK_SEEDS = Math.max(500, TestScale.of(500));

  private static final int SLOW_SEEDS = 10_000;
  private static final int SEEDS_TO_CATCH = 4_000;
  private static final int TRIES_TO_SHRINK = 2_000;

  @Test
  void everyOutcomeIsCorrectAndOrdered() {
    Coverage coverage = runAll(QUICK_SEEDS);
    assertThat(coverage.of(CodePath.PACED_OVERLAP)).isGreaterThan(QUICK_SEEDS);
    assertThat(coverage.of(CodePath.CHAINED)).isPositive();
    assertThat(coverage.of(CodePath.CHAIN_DEFERRED)).isPositive();
    assertThat(coverage.of(CodePath.STEP_DOWN_DURING_OVERLAP)).isPositive();
    assertThat(coverage.of(CodePath.VOTERS_CHANGED_DURING_OVERLAP)).isPositive();
    assertThat(coverage.of(CodePath.ACKNOWLEDGED)).isGreaterThan(QUICK_SEEDS);
    assertThat(coverage.of(CodePath.FIXED_OVERLAP)).isPositive();
    assertThat(coverage.of(CodePath.DEFERRED)).isPositive();
    assertThat(coverage.of(CodePath.SUSPENDED)).isPositive();
    assertThat(coverage.of(CodePath.MET_LOCK)).isPositive();
    assertThat(coverage.of(CodePath.WAITED_FOR_LOCK)).isPositive();
    assertThat(coverage.of(CodePath.CLOCK_SET_BACK)).isPositive();
    assertThat(coverage.of(CodePath.EXPIRED_DESPITE_WRONG_MINORITY)).isPositive();
  }

  @Test
  @Tag("soak")
  void everyOutcomeIsCorrectAndOrderedInTenThousandRuns() {
    Coverage coverage = runAll(SLOW_SEEDS);
    if (Long.getLong("simulation.seeds", SLOW_SEEDS) >= SLOW_SEEDS) {
      // Every code path was reached, and more than once.
      for (CodePath path : CodePath.values()) {
        assertThat(coverage.of(path)).as(path.name()).isGreaterThan(SLOW_SEEDS / 1000);
      }
    }
  }

  private static Coverage runAll(int defaultSeeds) {
    long first = TestSeed.get();
    long seeds = Long.getLong("simulation.seeds", defaultSeeds);
    Coverage coverage = new Coverage();
    OptionalLong failing =
        LongStream.range(first, first + seeds)
            .parallel()
            .filter(seed -> {
              Coverage own = new Coverage();
              boolean fails =
                  ShardHistoryChecker.run(Tape.recording(seed), SimulatedBug.NONE, own, false)
                          .fault()
                      != null;
              coverage.add(own);
              return fails;
            })
            .findFirst();
    failing.ifPresent(seed -> fail(report(seed, SimulatedBug.NONE)));
    return coverage;
  }

  /** Builds the report for a failing seed: how to reproduce it, and the minimal failing run. */
  private static String report(long seed, SimulatedBug bug) {
    Tape tape = Tape.recording(seed);
    RunResult whole = ShardHistoryChecker.run(tape, bug, new Coverage(), false);
    int[][] minimal = shrunk(tape.drawn(), bug, kind(whole), TRIES_TO_SHRINK);
    RunResult small = ShardHistoryChecker.run(Tape.playing(minimal), bug, new Coverage(), true);
    StringBuilder report = new StringBuilder();
    report.append("-Dtests.seed=").append(seed).append(" reproduces it: ").append(whole.fault());
    report.append("\n  in ").append(whole.world().size());
    report.append("\nMinimal failing run: ").append(small.fault());
    report.append("\n  in ").append(small.world().size());
    small.world().traceLines.forEach(line -> report.append("\n  ").append(line));
    small.world().sent.forEach(sent -> report.append("\n  ").append(sent));
    return report.toString();
  }

  private static @Nullable FaultKind kind(RunResult ended) {
    return ended.fault() == null ? null : ended.fault().kind();
  }

  /** The smallest tape found that still fails in the same way. */
  private static int[][] shrunk(
      int[][] tape, SimulatedBug bug, @Nullable FaultKind expectedFault, int tries) {
    return new Shrinker(
            candidate ->
                kind(ShardHistoryChecker.run(Tape.playing(candidate), bug, new Coverage(), false))
                    == expectedFault,
            tries)
        .shrink(tape);
  }

  @ParameterizedTest
  @Tag("soak")
  @EnumSource(
      value = SimulatedBug.class,
      mode = EnumSource.Mode.EXCLUDE,
      names = {"NONE"})
  void injectedBugIsDetectedAndShrunk(SimulatedBug bug) {
    for (long seed = 1; seed <= SEEDS_TO_CATCH; seed++) {
      Tape tape = Tape.recording(seed);
      if (kind(ShardHistoryChecker.run(tape, bug, new Coverage(), false)) == bug.expectedFault) {
        int[][] minimal = shrunk(tape.drawn(), bug, bug.expectedFault, TRIES_TO_SHRINK);
        RunResult small =
            ShardHistoryChecker.run(Tape.playing(minimal), bug, new Coverage(), false);
        assertThat(kind(small)).as("the shrunk run still fails").isEqualTo(bug.expectedFault);
        assertThat(minimal.length)
            .as("%s, seed %s: %s", bug, seed, small.world().size())
            .isLessThan(tape.drawn().length * 3 / 4);
        return;
      }
    }
    fail("no seed detected " + bug + " as " + bug.expectedFault);
  }
}
