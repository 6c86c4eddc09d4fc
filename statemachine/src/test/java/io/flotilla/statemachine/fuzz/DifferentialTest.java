package io.flotilla.statemachine.fuzz;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A fuzzer run of a few seconds that checks random commands from all command groups against a real
 * Redis. The seed is fixed, so a failure indicates a regression; use {@code bin/fuzz} to search for
 * new bugs for hours. {@code -Dtests.seed=7 -Ddifferential.commands=1000000} changes the seed and
 * the length, and {@code -Ddifferential.groups=lists,sets} selects command groups.
 */
class DifferentialTest {
  private static final long SEED = TestSeed.get();
  private static final int MAX_DIFFERENCES = 4;

  @Test
  @Tag("slow")
  void repliesMatchRedisInShortRun() {
    compare(20_000);
  }

  @Test
  @Tag("soak")
  void repliesMatchRedis() {
    compare(Long.getLong("differential.commands", 200_000));
  }

  private static void compare(long commands) {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    String chosen = System.getProperty("differential.groups", "");
    List<String> groups =
        chosen.isEmpty() ? Fuzzer.commandGroups() : List.of(chosen.split(",", -1));
    List<String> differences = new ArrayList<>();
    try (RedisOracle oracle = new RedisOracle(RealRedis.start())) {
      Fuzzer.Outcome outcome =
          new Fuzzer(oracle, groups, InjectedBug.NONE)
              .run(
                  new Fuzzer.RunOptions(SEED, commands, null, MAX_DIFFERENCES),
                  finding -> differences.add(Report.of(finding, groups, oracle)),
                  progress -> {});
      assertThat(differences).as("with seed %s", SEED).isEmpty();
      assertThat(outcome.countsBySignature()).as("with seed %s", SEED).isEmpty();
      assertThat(outcome.commands()).isGreaterThanOrEqualTo(commands);
    }
  }
}
