package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The lease simulation must detect each {@link LeaseBug}, with a seed that passes without it. */
@Tag("slow")
final class LeaseBugsTest {
  /** Most bugs show with one of the first few seeds. */
  private static final int MAX_SEEDS = 100;

  @TempDir static Path directory;
  private static Class<?> scenarios;

  @BeforeAll
  static void compileBugs() throws IOException, ClassNotFoundException {
    scenarios =
        new MutatedClasses(Stream.of(LeaseBug.values()).map(LeaseBug::mutation).toList(), directory)
            .loadClass(LeaseScenario.class.getName());
  }

  @ParameterizedTest
  @EnumSource
  void simulationDetects(LeaseBug bug) {
    LongConsumer scenario =
        (LongConsumer)
            scenarios.getEnumConstants()[List.of(LeaseScenario.values()).indexOf(bug.scenario)];
    for (int i = 0; i < MAX_SEEDS; i++) {
      long seed = TestSeed.get() + i;

      Throwable failure =
          MutatedClasses.with(bug.name(), () -> catchThrowable(() -> scenario.accept(seed)));
      if (failure != null) {

        assertThat(failure).as("seed %d", seed).hasMessageContaining(bug.symptom());
        scenario.accept(seed);
        return;
      }
    }
    throw new AssertionError(bug + " was not detected with " + MAX_SEEDS + " seeds");
  }
}
