package io.flotilla.chaos.amplification;

import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the memory which outlives a task is reserved from the node's pool, and that every
 * node restarts afterwards.
 *
 * <p>The soak test starts episodes for {@code -Dmemory.minutes}, beginning with number {@code
 * -Dmemory.first}. With 0 minutes, it runs only that one.
 */
@Tag("cluster")
final class MemoryRuleTest {
  private static final int FIRST = Integer.getInteger("memory.first", 1);
  private static final Duration SOAK_TIME = Duration.ofMinutes(Long.getLong("memory.minutes", 60));

  @TempDir private Path directory = Path.of("");

  static IntStream episodes() {
    long start = System.nanoTime();
    return IntStream.iterate(
        FIRST,
        number -> number == FIRST || System.nanoTime() - start < SOAK_TIME.toNanos(),
        number -> number + 1);
  }

  @ParameterizedTest(name = "episode {0}")
  @MethodSource("episodes")
  @Tag("soak")
  void drawnEpisodeStaysWithinItsReservations(int number) throws IOException {
    System.out.printf(
        "-Dtests.seed=%d -Dmemory.first=%d -Dmemory.minutes=0%n", TestSeed.get(), number);
    EpisodeRunner.run(MemoryEpisode.draw(TestSeed.get(), number), directory);
  }
}
