package io.flotilla.bench.pauses;

import io.flotilla.bench.load.SlowPeriods.Period;
import java.util.EnumMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** The times at which each cause was present on any node, as in {@link System#nanoTime}. */
public final class Timeline {
  /** A cause explains a period if it was present for this share of its longest wait. */
  private static final double MIN_SHARE = 0.3;

  /** The ends of disjoint intervals, by their starts. */
  private final Map<Cause, NavigableMap<Long, Long>> intervals = new EnumMap<>(Cause.class);

  /** Records an interval, in any order. */
  public void add(Cause cause, long startNanos, long endNanos) {
    NavigableMap<Long, Long> ends = intervals.computeIfAbsent(cause, first -> new TreeMap<>());
    long start = startNanos;
    long end = endNanos;
    for (var other = ends.floorEntry(end);
        other != null && other.getValue() >= start;
        other = ends.floorEntry(end)) {
      ends.remove(other.getKey());
      start = Math.min(start, other.getKey());
      end = Math.max(end, other.getValue());
    }
    ends.put(start, end);
  }

  /** Returns the first cause that explains the period. */
  public Cause causeOf(Period period) {
    return intervals.entrySet().stream()
        .filter(each -> overlap(each.getValue(), period) >= MIN_SHARE * period.longestNanos())
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse(Cause.UNKNOWN);
  }

  private static long overlap(NavigableMap<Long, Long> ends, Period period) {
    return ends.headMap(period.endNanos(), false).descendingMap().entrySet().stream()
        .takeWhile(each -> each.getValue() > period.startNanos())
        .mapToLong(each ->
            Math.min(each.getValue(), period.endNanos())
                - Math.max(each.getKey(), period.startNanos()))
        .sum();
  }
}
