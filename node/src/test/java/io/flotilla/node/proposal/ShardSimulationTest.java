package io.flotilla.node.proposal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.flotilla.node.proposal.ShardJudge.Ended;
import io.flotilla.node.proposal.ShardJudge.FaultKind;
import io.flotilla.node.proposal.ShardJudge.Road;
import io.flotilla.node.proposal.ShardJudge.Tally;
import io.flotilla.testing.TestSeed;
import java.util.OptionalLong;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Why: what clients are told must be true in every order of events, and most orders never come in a
 * test with threads. Here a whole shard lives in a {@link ShardWorld} without any, and a {@link
 * ShardJudge} holds each outcome against the log.
 *
 * <p>A run is a function of its {@link Tape}. One that fails is made small by {@link Shrinker}, and
 * what is left of it is told step by step. It runs {@code -Dsimulation.seeds} consecutive seeds,
 * starting at {@code -Dtests.seed}.
 */
final class ShardSimulationTest {
  private static final int QUICK_SEEDS = 200;
  private static final int SLOW_SEEDS = 10_000;
  private static final int SEEDS_TO_CATCH = 4_000;
  private static final int TRIES_TO_SHRINK = 2_000;

  @Test
  void everyOutcomeIsTrueAndInOrder() {
    Tally tally = runAll(QUICK_SEEDS);
    assertThat(tally.of(Road.ACKNOWLEDGED)).isGreaterThan(QUICK_SEEDS);
    assertThat(tally.of(Road.DEFERRED)).isPositive();
    assertThat(tally.of(Road.SUSPENDED)).isPositive();
  }

  @Test
  @Tag("soak")
  void everyOutcomeIsTrueAndInOrderInTenThousandRuns() {
    Tally tally = runAll(SLOW_SEEDS);
    if (Long.getLong("simulation.seeds", SLOW_SEEDS) >= SLOW_SEEDS) {
      // Every road was travelled, and not once.
      for (Road road : Road.values()) {
        assertThat(tally.of(road)).as(road.name()).isGreaterThan(SLOW_SEEDS / 1000);
      }
    }
  }

  private static Tally runAll(int usually) {
    long first = TestSeed.get();
    long seeds = Long.getLong("simulation.seeds", usually);
    Tally tally = new Tally();
    OptionalLong failing =
        LongStream.range(first, first + seeds)
            .parallel()
            .filter(seed -> {
              Tally own = new Tally();
              boolean fails =
                  ShardJudge.run(Tape.recording(seed), Sabotage.NONE, own, false).fault() != null;
              tally.add(own);
              return fails;
            })
            .findFirst();
    failing.ifPresent(seed -> fail(told(seed, Sabotage.NONE)));
    return tally;
  }

  /** All that a reader needs of a seed that fails: how to repeat it, and the least that fails. */
  private static String told(long seed, Sabotage sabotage) {
    Tape tape = Tape.recording(seed);
    Ended whole = ShardJudge.run(tape, sabotage, new Tally(), false);
    int[][] least = shrunk(tape.drawn(), sabotage, kind(whole), TRIES_TO_SHRINK);
    Ended small = ShardJudge.run(Tape.playing(least), sabotage, new Tally(), true);
    StringBuilder told = new StringBuilder();
    told.append("-Dtests.seed=").append(seed).append(" repeats it: ").append(whole.fault());
    told.append("\n  in ").append(whole.world().size());
    told.append("\nThe least that fails: ").append(small.fault());
    told.append("\n  in ").append(small.world().size());
    small.world().told.forEach(line -> told.append("\n  ").append(line));
    small.world().sent.forEach(sent -> told.append("\n  ").append(sent));
    return told.toString();
  }

  private static @Nullable FaultKind kind(Ended ended) {
    return ended.fault() == null ? null : ended.fault().kind();
  }

  /** The least of a tape that still fails in the same way. */
  private static int[][] shrunk(
      int[][] tape, Sabotage sabotage, @Nullable FaultKind as, int tries) {
    return new Shrinker(
            candidate ->
                kind(ShardJudge.run(Tape.playing(candidate), sabotage, new Tally(), false)) == as,
            tries)
        .shrink(tape);
  }

  @ParameterizedTest
  @Tag("soak")
  @EnumSource(
      value = Sabotage.class,
      mode = EnumSource.Mode.EXCLUDE,
      names = {"NONE"})
  void sabotageIsNoticedForWhatItIsAndMadeSmall(Sabotage sabotage) {
    for (long seed = 1; seed <= SEEDS_TO_CATCH; seed++) {
      Tape tape = Tape.recording(seed);
      if (kind(ShardJudge.run(tape, sabotage, new Tally(), false)) == sabotage.noticedAs) {
        int[][] least = shrunk(tape.drawn(), sabotage, sabotage.noticedAs, TRIES_TO_SHRINK);
        Ended small = ShardJudge.run(Tape.playing(least), sabotage, new Tally(), false);
        assertThat(kind(small)).as("what is left still fails").isEqualTo(sabotage.noticedAs);
        assertThat(least.length)
            .as("%s, seed %s: %s", sabotage, seed, small.world().size())
            .isLessThan(tape.drawn().length * 3 / 4);
        return;
      }
    }
    fail("nothing was noticed of " + sabotage + " as " + sabotage.noticedAs);
  }
}
