package io.flotilla.chaos.check;

import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * The liveness rule: a group whose live voters form a connected quorum serves within a time limit.
 */
public final class Liveness {
  /** The default limit, which covers several elections. */
  public static final Duration LIMIT = Duration.ofSeconds(10);

  /** Delay between two attempts. */
  public static final Duration PAUSE = Duration.ofMillis(100);

  private Liveness() {}

  /** A live replica's view of its group. */
  public record View(long committedIndex, Set<String> voters) {}

  /**
   * Whether a group has to serve. The most advanced live replica's configuration decides, because
   * others may have missed a membership change.
   *
   * @param views of the group's live replicas
   * @param live the ids of the live nodes
   */
  public static boolean hasMajority(Collection<View> views, Set<String> live) {
    return views.stream()
        .max(Comparator.comparingLong(View::committedIndex))
        .map(View::voters)
        .filter(voters -> 2 * voters.stream().filter(live::contains).count() > voters.size())
        .isPresent();
  }

  /**
   * Repeats a write until it is acknowledged.
   *
   * <p>A pause counts as {@link #PAUSE} however long it takes, so the time for which the harness is
   * not scheduled is not held against the cluster.
   *
   * @param write one attempt of bounded duration; returns whether it was acknowledged
   * @param pause waits for {@link #PAUSE}
   * @return the time until the acknowledgment, or empty if none came within the limit
   */
  public static Optional<Duration> timeToServe(
      Duration limit, BooleanSupplier write, Runnable pause, LongSupplier nanoTime) {
    Duration elapsed = Duration.ZERO;
    while (true) {
      long startNanos = nanoTime.getAsLong();
      boolean acknowledged = write.getAsBoolean();
      elapsed = elapsed.plusNanos(nanoTime.getAsLong() - startNanos);
      if (elapsed.compareTo(limit) > 0) {
        return Optional.empty();
      }
      if (acknowledged) {
        return Optional.of(elapsed);
      }
      pause.run();
      elapsed = elapsed.plus(PAUSE);
    }
  }
}
