package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.Flush;
import io.flotilla.proto.archive.FlushStep;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Combines the shards' flushes into those that a user sent. Reads only the segments whose keys are
 * marked.
 *
 * <p>A flush at a plain port is a transaction: its ID joins the shards' entries, however late a
 * COMMIT runs. A cluster client flushes the shards one by one, so flushes of different shards
 * within {@link #SAME_FLUSH_MILLIS} also count as one. Two entries of one shard do only if their
 * transactions share an entry on another.
 *
 * @param all oldest first; a flush's number is its position, from 1
 * @param damagedSegments the problems of marked segments, whose flushes are unknown
 */
record Flushes(List<ClusterFlush> all, List<String> damagedSegments) {
  private static final long SAME_FLUSH_MILLIS = 5_000;

  /**
   * A log entry that flushed.
   *
   * @param steps its steps of transactions across shards that flushed
   */
  private record Entry(
      String groupId, long index, List<Integer> databases, long timeMillis, List<FlushStep> steps) {
    ClusterFlush toFlush() {
      return new ClusterFlush(databases, groupId, index, timeMillis);
    }
  }

  static Flushes read(Catalog catalog) throws RecoveryException {
    List<Segment> marked = catalog.segments().stream().filter(s -> s.key().hasFlush()).toList();
    SortedSet<Entry> entries = // Overlapping segments repeat an entry.
        new TreeSet<>(Comparator.comparing(Entry::groupId).thenComparingLong(Entry::index));
    List<String> damaged = new ArrayList<>();
    try (var loaded =
        new Prefetcher<>(marked, Segment::bytes, s -> entries(s, catalog.reader().read(s)))) {
      while (loaded.hasNext()) {
        try {
          entries.addAll(loaded.next());
        } catch (RecoveryException e) {
          damaged.add(Catalog.damage(e));
        }
      }
    }
    List<Entry> inOrder =
        entries.stream().sorted(Comparator.comparingLong(Entry::timeMillis)).toList();
    return new Flushes(mergeByTime(mergeTransactions(inOrder)), damaged);
  }

  private static List<Entry> entries(Segment segment, LogSegment content) throws RecoveryException {
    Map<Long, List<Flush>> byIndex =
        content.getFlushesList().stream().collect(Collectors.groupingBy(Flush::getIndex));
    List<Entry> entries = new ArrayList<>();
    for (ArchivedEntry entry : content.getEntriesList()) {
      List<Flush> flushes = byIndex.get(entry.getIndex());
      if (flushes != null) {
        LogEntry decoded = Entries.decode(segment, entry);
        entries.add(
            new Entry(
                content.getGroupId(),
                entry.getIndex(),
                databases(flushes),
                Entries.timeMillis(content, decoded),
                steps(flushes, decoded)));
      }
    }
    return entries;
  }

  private static List<Integer> databases(List<Flush> flushes) {
    return flushes.stream().anyMatch(flush -> flush.getDatabase() < 0)
        ? List.of()
        : flushes.stream().map(Flush::getDatabase).distinct().toList();
  }

  private static List<FlushStep> steps(List<Flush> flushes, LogEntry entry) {
    List<FlushStep> steps = flushes.stream().filter(Flush::hasStep).map(Flush::getStep).toList();
    return steps.isEmpty() && entry instanceof LogEntry.Batch batch ? level4Step(batch) : steps;
  }

  /** Feature level 4 records no steps. Its flushes are small, and lock whole shards. */
  private static List<FlushStep> level4Step(LogEntry.Batch batch) {
    for (BatchItem item : batch.items()) {
      if (item instanceof BatchItem.Forwarded forwarded
          && forwarded.item() instanceof BatchItem.Single single
          && StepCodec.kindOf(single.argv()) != null) {
        TransactionStep step = StepCodec.decode(single.argv());
        if (step instanceof TransactionStep.Decide decide && hasFlush(decide.own())) {
          return List.of(step(decide.id(), true));
        }
        if (step instanceof TransactionStep.Commit commit && hasFlush(commit.effects())) {
          return List.of(step(commit.id(), false));
        }
      }
    }
    return List.of();
  }

  private static FlushStep step(TransactionId id, boolean decides) {
    return FlushStep.newBuilder().setTransaction(id.toString()).setDecides(decides).build();
  }

  private static boolean hasFlush(Effects effects) {
    boolean[] found = {false};
    effects.forEachName(
        (name, database) -> found[0] |= Ascii.text(name).matches("(?i)flush(all|db)"));
    return found[0];
  }

  private static List<ClusterFlush> mergeTransactions(List<Entry> entries) {
    Map<String, Map<String, Entry>> byTransactionAndGroup = new HashMap<>();
    Set<String> decided = new HashSet<>();
    for (Entry entry : entries) {
      for (FlushStep step : entry.steps()) {
        byTransactionAndGroup // A repeated COMMIT has no effect.
            .computeIfAbsent(step.getTransaction(), first -> new HashMap<>())
            .putIfAbsent(entry.groupId(), entry);
        if (step.getDecides()) {
          decided.add(step.getTransaction());
        }
      }
    }
    List<ClusterFlush> flushes = new ArrayList<>();
    Set<Entry> seen = new HashSet<>();
    for (Entry first : entries) {
      if (!seen.add(first)) {
        continue;
      }
      ClusterFlush flush = first.toFlush();
      flushes.add(flush);
      Deque<Entry> joined = new ArrayDeque<>(List.of(first));
      while (!joined.isEmpty()) {
        Entry entry = joined.remove();
        flush.merge(entry.toFlush());
        for (FlushStep step : entry.steps()) {
          Map<String, Entry> parts =
              byTransactionAndGroup.getOrDefault(step.getTransaction(), Map.of());
          if (entry.equals(parts.get(entry.groupId()))) {
            parts.values().stream().filter(seen::add).forEach(joined::add);
            if (!decided.contains(step.getTransaction())) {
              flush.markDecisionMissing();
            }
          }
        }
      }
    }
    return flushes;
  }

  private static List<ClusterFlush> mergeByTime(List<ClusterFlush> flushes) {
    List<ClusterFlush> merged = new ArrayList<>();
    for (ClusterFlush flush : flushes) {
      merged.reversed().stream()
          .takeWhile(earlier ->
              flush.timeMillis() - earlier.lastMillis() <= SAME_FLUSH_MILLIS
                  && !earlier.sharesShardWith(flush))
          .filter(earlier -> earlier.command().equals(flush.command()))
          .findFirst()
          .ifPresentOrElse(earlier -> earlier.merge(flush), () -> merged.add(flush));
    }
    return merged;
  }
}
