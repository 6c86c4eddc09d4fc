package io.flotilla.chaos.witness;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Whatever the replicas of one group wrote, also what was overwritten, and which of it is the log.
 *
 * <p>The highest term at a place does not tell: a leader that reached nobody is overwritten with
 * entries older than its own (figure 8 of the Raft paper). So the log is followed backwards from
 * the last entry of the last term. Within a term that is certain; before a term's first entry
 * stands the one that most replicas wrote, since they have come to rest.
 */
final class WrittenEntries {
  private record Copies(LogRecords.Entry entry, int count) {}

  private static final Comparator<Copies> BY_COUNT_THEN_TERM =
      Comparator.comparingInt(Copies::count).thenComparingLong(copies -> copies.entry().term());

  private final NavigableMap<Long, NavigableMap<Long, Copies>> byIndexAndTerm = new TreeMap<>();
  private long lastTerm;

  /** Counts one replica's copy of an entry. */
  void add(LogRecords.Entry entry) {
    byIndexAndTerm
        .computeIfAbsent(entry.index(), index -> new TreeMap<>())
        .merge(entry.term(), new Copies(entry, 1), (a, b) -> new Copies(a.entry(), a.count() + 1));
    lastTerm = Math.max(lastTerm, entry.term());
  }

  /** The log in its order; a place for which nothing fits is left out. */
  List<LogRecords.Entry> committed() {
    List<LogRecords.Entry> backwards = new ArrayList<>();
    for (NavigableMap<Long, Copies> byTerm : byIndexAndTerm.descendingMap().values()) {
      long term = backwards.isEmpty() ? lastTerm : backwards.getLast().term();
      Copies ofThatTerm = byTerm.get(term);
      if (ofThatTerm != null) {
        backwards.add(ofThatTerm.entry());
      } else if (!backwards.isEmpty()) {
        byTerm.headMap(term).values().stream()
            .max(BY_COUNT_THEN_TERM)
            .ifPresent(copies -> backwards.add(copies.entry()));
      }
    }
    return List.copyOf(backwards.reversed());
  }
}
