package io.flotilla.bench.load;

import java.util.ArrayList;
import java.util.List;

/**
 * The periods in which some request waited for longer than a threshold. Overlapping waits form one
 * period, so there is at most one per threshold of elapsed time. Not thread-safe.
 */
public final class SlowPeriods {
  /** Overlapping waits, in the time of {@link System#nanoTime}. */
  public record Period(long startNanos, long endNanos, long requests, long longestNanos) {
    private Period merge(Period other) {
      return new Period(
          Math.min(startNanos, other.startNanos),
          Math.max(endNanos, other.endNanos),
          requests + other.requests,
          Math.max(longestNanos, other.longestNanos));
    }
  }

  private final long thresholdNanos;
  private final List<Period> periods = new ArrayList<>();

  SlowPeriods(long thresholdNanos) {
    this.thresholdNanos = thresholdNanos;
  }

  /** Records a wait, which ends no earlier than the previous one. */
  void add(long startNanos, long endNanos) {
    if (endNanos - startNanos <= thresholdNanos) {
      return;
    }
    Period period = new Period(startNanos, endNanos, 1, endNanos - startNanos);
    while (!periods.isEmpty() && periods.getLast().endNanos >= period.startNanos) {
      period = period.merge(periods.removeLast());
    }
    periods.add(period);
  }

  List<Period> toList() {
    return List.copyOf(periods);
  }
}
