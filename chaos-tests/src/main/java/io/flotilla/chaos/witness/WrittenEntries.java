package io.flotilla.chaos.witness;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Reconstructs a group's committed log from all entries that its replicas wrote, including
 * overwritten ones.
 *
 * <p>The highest term at an index is not necessarily committed: the entries of a leader that
 * reached no follower can be overwritten by entries of an older term (figure 8 of the Raft paper).
 * So the log is traced backward from the last entry of the last term. Within a term that is
 * unambiguous. The entry before a term's first entry is the one that most replicas wrote, since the
 * replicas are quiescent.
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

  /** Returns the log in order, omitting indexes with no matching entry. */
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
