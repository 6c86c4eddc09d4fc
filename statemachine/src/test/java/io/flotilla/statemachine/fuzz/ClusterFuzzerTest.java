package io.flotilla.statemachine.fuzz;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.fuzz.ClusterComparison.Mismatch;
import io.flotilla.statemachine.fuzz.ClusterRunner.Finding;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks that the cluster fuzzer reports differences, and only differences. */
class ClusterFuzzerTest {
  private static final Set<ClusterFeature> ALL = EnumSet.allOf(ClusterFeature.class);
  private static final String FIRST = ">[\"message\", \"c\", \"1\"]";
  private static final String SECOND = ">[\"message\", \"c\", \"2\"]";

  @Test
  void seedDeterminesCase() {
    assertThat(ClusterGenerator.generate(1, ALL, 1).formatted())
        .isEqualTo(ClusterGenerator.generate(1, ALL, 1).formatted())
        .isNotEqualTo(ClusterGenerator.generate(2, ALL, 1).formatted());
  }

  @Test
  void messagesMustKeepOrderAndNumber() {
    assertThat(pushes(frames(SECOND, FIRST), frames(FIRST, SECOND))).contains("order of messages");
    assertThat(pushes(frames(FIRST, FIRST), frames(FIRST))).contains("messages");
  }

  @Test
  void invalidationsAreComparedByKey() {
    List<Reply> both = frames(">[\"invalidate\", [\"a\", \"b\"]]");
    List<Reply> apart = frames(">[\"invalidate\", [\"b\"]]", ">[\"invalidate\", [\"a\"]]");

    assertThat(pushes(apart, both)).isEmpty();
    assertThat(pushes(apart.subList(0, 1), both)).contains("invalidations");
    assertThat(pushes(both, apart.subList(0, 1))).contains("extra invalidations");
  }

  @Test
  void transactionIsComparedByCommand() {
    assertThat(transaction("SMEMBERS", "[[\"b\", \"a\"]]")).isEmpty();
    assertThat(transaction("LRANGE", "[[\"b\", \"a\"]]")).contains("reply to LRANGE in MULTI");
    assertThat(transaction("SMEMBERS", "nil[]")).contains("reply to EXEC");
  }

  @Test
  void minimizerKeepsOnlyWhatTheDifferenceNeeds() {
    Function<ClusterCase, Optional<Finding>> failsOnExec =
        test ->
            Optional.of(new Finding(test, new Mismatch("EXEC", "", "")))
                .filter(unused -> test.formatted().contains("EXEC"));
    Finding found = failsOnExec.apply(ClusterGenerator.generate(1, ALL, 1)).orElseThrow();

    ClusterCase smallest =
        ClusterMinimizer.minimize(found, failsOnExec, TestTimeouts.WAIT).prefix();

    assertThat(smallest.commandCount()).isEqualTo(2);
    assertThat(smallest.formatted()).contains("> MULTI; EXEC\n");
  }

  @Test
  @Tag("slow")
  void redisEqualsRedisButTwoServersDoNotActAsOne() {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    try (RealRedis oracle = RealRedis.startStandalone();
        RealRedis first = RealRedis.startStandalone();
        RealRedis second = RealRedis.startStandalone()) {
      assumeFalse(oracle.version().isBefore("8.8"), "Redis 8.8 is not installed");
      try (FuzzTarget theirs = FuzzTarget.of(oracle);
          FuzzTarget one = FuzzTarget.of(first);
          FuzzTarget two = new FuzzTarget(List.of(first.port(), second.port()))) {
        for (int i = 0; i < Integer.getInteger("differential.cases", 10); i++) {
          ClusterCase test = ClusterGenerator.generate(TestSeed.get() + i, ALL, 1);
          assertThat(ClusterRunner.run(test, one, theirs).map(Finding::mismatch))
              .as("seed %s", TestSeed.get() + i)
              .isEmpty();
        }
        assertThat(ClusterRunner.run(ClusterGenerator.generate(1, Set.of(), 1), two, theirs))
            .isPresent();
      }
    }
  }

  private static Optional<String> transaction(String command, String ourResult) {
    return new ClusterComparison(List.of(), List.of())
        .replies(
            Stream.of("MULTI", command, "EXEC").map(FuzzCommand::of).toList(),
            frames("OK", "QUEUED", ourResult),
            frames("OK", "QUEUED", "[[\"a\", \"b\"]]"))
        .map(Mismatch::signature);
  }

  private static Optional<String> pushes(List<Reply> ours, List<Reply> theirs) {
    return new ClusterComparison(List.of(), List.of())
        .pushes(0, ours, theirs)
        .map(Mismatch::signature);
  }

  private static List<Reply> frames(String... texts) {
    return Stream.of(texts).map(Notation::parse).toList();
  }
}
