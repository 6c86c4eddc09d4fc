package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;

import io.flotilla.chaos.amplification.MemoryEpisode.Event;
import io.flotilla.chaos.amplification.MemoryEpisode.Load;
import io.flotilla.chaos.amplification.MemoryEpisode.Pace;
import io.flotilla.chaos.amplification.MemoryEpisode.Phase;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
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

  /** The loads run one at a time, so that no reservation hides the lack of another. */
  @Test
  void requestsRepliesAndRegistrationsStayWithinTheirReservations() throws IOException {
    List<Phase> phases =
        List.of(
            phase(new Load(Workload.OVERWRITE, 60 << 10, 1500, Pace.UNFINISHED, true)),
            phase(new Load(Workload.OVERWRITE, 1 << 20, 90, Pace.UNFINISHED, true)),
            phase(new Load(Workload.COPIED_READ, 4 << 20, 30, Pace.LATE, false)),
            phase(new Load(Workload.SUBSCRIPTIONS, 1 << 20, 30, Pace.PROMPT, false)),
            phase(new Load(Workload.BLOCKED, 64 << 10, 150, Pace.PROMPT, false)));
    EpisodeRunner.run(
        new MemoryEpisode(nCopies(3, 256), 3, 5, 100_000, phases, false, 1), directory);
  }

  private static Phase phase(Load load) {
    return new Phase(List.of(load), List.of(Event.NOTHING));
  }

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
