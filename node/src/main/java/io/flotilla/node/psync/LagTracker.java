package io.flotilla.node.psync;

import io.flotilla.node.psync.ShardSources.Positions;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Measures a replica's lag from the shards' leaders to its acknowledgments, so that a stalled merge
 * counts like a slow replica. The leaders' positions are sampled; once they have been merged, a
 * sample stands for an offset of the stream.
 *
 * <p>Not thread-safe.
 */
final class LagTracker {

  /** Sampling takes this long even if the replica has every write. */
  private static final Duration RESOLUTION = Duration.ofMillis(1500);

  /** Half an hour of samples. Later ones replace the last. */
  private static final int MAX_SAMPLES = 3600;

  private record Merged(long nanos, long offset) {}

  private final Deque<Positions> unmerged = new ArrayDeque<>();
  private final Deque<Merged> unacknowledged = new ArrayDeque<>();

  /** The replica has every write that was acknowledged before this time. */
  private long currentNanos;

  LagTracker(long startNanos) {
    this.currentNanos = startNanos;
  }

  void sample(Positions positions) {
    add(unmerged, positions);
  }

  /** Gives this offset to the samples whose indexes have been merged. */
  void merged(Predicate<Map<String, Long>> isMerged, long offset) {
    while (!unmerged.isEmpty() && isMerged.test(unmerged.getFirst().indexes())) {
      add(unacknowledged, new Merged(unmerged.removeFirst().nanos(), offset));
    }
  }

  private static <T> void add(Deque<T> samples, T sample) {
    if (samples.size() == MAX_SAMPLES) {
      samples.removeLast();
    }
    samples.add(sample);
  }

  void acknowledged(long offset) {
    while (!unacknowledged.isEmpty() && unacknowledged.getFirst().offset <= offset) {
      currentNanos = Math.max(currentNanos, unacknowledged.removeFirst().nanos);
    }
  }

  /** How long the oldest sample has waited for the merge. */
  Duration mergeDelay(long nowNanos) {
    return Duration.ofNanos(unmerged.isEmpty() ? 0 : nowNanos - unmerged.getFirst().nanos());
  }

  Duration lag(long nowNanos) {
    Duration age = Duration.ofNanos(nowNanos - currentNanos);
    return age.compareTo(RESOLUTION) < 0 ? Duration.ZERO : age;
  }
}
