package io.flotilla.chaos.follow;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.procedures.ProcedureSearch;
import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the {@link ProcedureSearch} with real processes. Every fourth peer is a cluster.
 * FLOTILLA_REDIS_SERVER selects Redis or Valkey for the others, and {@code -Dprocedures.first} the
 * first sequence.
 */
@Tag("soak")
final class ProcedureSoakTest {
  static IntStream sequences() {
    int first = Integer.getInteger("procedures.first", 1);
    return IntStream.range(first, first + TestScale.of(50));
  }

  @ParameterizedTest(name = "sequence {0}")
  @MethodSource("sequences")
  void proceduresLoseNoWrite(int number, @TempDir Path directory) throws IOException {
    assumeTrue(Source.isAvailable(), "redis-server is not installed");
    System.out.println(
        "Successes in sequence "
            + number
            + ": "
            + ProcedureSearch.run(
                TestSeed.get() % 1_000_000 * 1_000 + number,
                (configuration, appendOnly) ->
                    number % 4 == 0
                        ? new ClusterPairDeployment(directory)
                        : new RedisDeployment(
                            directory, configuration, appendOnly, number % 3 == 0)));
  }
}
