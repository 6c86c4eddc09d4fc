package io.flotilla.chaos.check;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Checks that other clients see the increments of one connection in the order in which it sent
 * them: an atomic read of its counters must show a state that the connection passed through.
 * Thread-safe.
 */
public final class WriteOrder {
  private record Observation(List<Long> values, long completedNanos) {}

  private final List<Long> values;
  private final Set<List<Long>> states = new HashSet<>();
  private final List<Observation> observations = new ArrayList<>();
  private long unknownFromNanos = Long.MAX_VALUE;

  /** Creates the check for this many counters, which start at 0. */
  public WriteOrder(int counters) {
    values = new ArrayList<>(Collections.nCopies(counters, 0L));
    states.add(List.copyOf(values));
  }

  /** Records the connection's next acknowledged increment, and returns the counter's value. */
  public synchronized long add(int counter, long amount) {
    values.set(counter, values.get(counter) + amount);
    states.add(List.copyOf(values));
    return values.get(counter);
  }

  /** Records that an increment sent at this time or later has an unknown outcome. */
  public synchronized void unknownFrom(long nanos) {
    unknownFromNanos = Math.min(unknownFromNanos, nanos);
  }

  /** Records an atomic read of all counters. */
  public synchronized void observed(List<Long> read, long completedNanos) {
    observations.add(new Observation(read, completedNanos));
  }

  /** Returns the reads that show an increment without an earlier one. Call after the last write. */
  public synchronized List<List<Long>> violations() {
    return observations.stream()
        .filter(each -> each.completedNanos < unknownFromNanos && !states.contains(each.values))
        .map(Observation::values)
        .toList();
  }
}
