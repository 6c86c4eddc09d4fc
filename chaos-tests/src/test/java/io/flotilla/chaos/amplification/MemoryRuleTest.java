package io.flotilla.chaos.amplification;

import static io.flotilla.chaos.amplification.UseLoad.LARGE_REQUESTS;
import static io.flotilla.chaos.amplification.UseLoad.REPLIES;
import static io.flotilla.chaos.amplification.UseLoad.REQUESTS;
import static io.flotilla.chaos.amplification.UseLoad.SUBSCRIPTIONS;
import static io.flotilla.chaos.amplification.UseLoad.WAITERS;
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
import java.util.stream.Stream;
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
        Stream.of(REQUESTS, LARGE_REQUESTS, REPLIES, SUBSCRIPTIONS, WAITERS)
            .map(UseLoad::phase)
            .toList();
    EpisodeRunner.run(
        new MemoryEpisode(nCopies(3, 256), 3, 5, 100_000, phases, false, 1), directory);
  }

  static Stream<UseLoad> uses() {
    String selected = System.getProperty("memory.uses", ".*");
    return Stream.of(UseLoad.values()).filter(use -> use.name().matches(selected));
  }

  @ParameterizedTest
  @MethodSource("uses")
  @Tag("soak")
  void useStaysWithinItsReservationsAndNeedsThem(UseLoad use) throws IOException {
    EpisodeRunner.run(
        new MemoryEpisode(nCopies(3, 512), 3, 5, 100_000, List.of(use.phase()), false, 1),
        directory);
  }

  /** These loads build their replies and code on the node itself. */
  @Test
  void serverCommandsStayWithinTheirReservations() throws IOException {
    List<Phase> phases =
        List.of(
            phase(new Load(Workload.NODE_REPLY, 1 << 10, 900, Pace.LATE, true), REPLIES),
            phase(new Load(Workload.NAMES, 4 << 10, 3000, Pace.PROMPT, true), UseLoad.CONNECTIONS),
            phase(new Load(Workload.LIBRARIES, 96 << 10, 600, Pace.PROMPT, true), LARGE_REQUESTS));
    EpisodeRunner.run(
        new MemoryEpisode(nCopies(3, 256), 3, 5, 100_000, phases, false, 1), directory);
  }

  /** One shard has all waiters, so that the reservations of a leader do not hide a follower's. */
  @Test
  @Tag("soak")
  void longNamesOfBlockedClientsStayWithinTheirReservations() throws IOException {
    Load load = new Load(Workload.BLOCKED_MOVE, 1 << 20, 90, Pace.PROMPT, false);
    Phase phase = new Phase(List.of(load), nCopies(3, Event.NOTHING), WAITERS);
    EpisodeRunner.run(
        new MemoryEpisode(nCopies(3, 512), 3, 5, 100_000, List.of(phase), false, 1), directory);
  }

  private static Phase phase(Load load, UseLoad use) {
    return new Phase(List.of(load), List.of(Event.NOTHING), use);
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
