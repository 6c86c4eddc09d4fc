package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.node.archive.recovery.Planner.Plan;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.statemachine.archive.CutFinder;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** Reads growing parts of the logs, and gives their entries' dependencies to a finder. */
final class DependencyScan {
  private record Dependent(long index, Dependencies after) {}

  private final CutFinder finder;
  private final ArchiveReader reader;
  private final Reporter reporter;
  private final Map<ShardId, Long> ends = new HashMap<>();
  private final Map<ShardId, Long> needed = new HashMap<>();

  /**
   * The last archived index of each removed shard. Such a shard applies entries until its removal,
   * so a step can name a later one, but those change no key and are never uploaded.
   */
  private final Map<ShardId, Long> finalIndexes = new HashMap<>();

  DependencyScan(Plan plan, CutFinder finder, ArchiveReader reader, Reporter reporter) {
    this.finder = finder;
    this.reader = reader;
    this.reporter = reporter;
    plan.timeline().logs().stream()
        .filter(plan::followsRemovalOf)
        .forEach(log -> finalIndexes.put(log.shardId(), log.lastIndex()));
  }

  /** The index up to which the log has been read. */
  long end(ShardLog log) {
    return ends.getOrDefault(log.shardId(), log.start().getIndex());
  }

  /** The highest index of this log on which the entries read so far depend. */
  long needed(ShardLog log) {
    return needed.getOrDefault(log.shardId(), 0L);
  }

  /** Continues a log up to this index. Returns false if it has already been read that far. */
  boolean through(ShardLog log, long end) throws RecoveryException {
    long from = end(log);
    if (end <= from) {
      return false;
    }
    List<Segment> segments =
        log.segmentsThrough(end).stream().filter(each -> each.key().lastIndex() > from).toList();
    long scanned = from;
    try (var loaded = new Prefetcher<>(segments, Segment::bytes, each -> dependents(each, end))) {
      for (Segment segment : segments) {
        for (Dependent entry : loaded.next()) {
          if (entry.index() > scanned) {
            add(log, entry);
          }
        }
        scanned = segment.key().lastIndex();
        reporter.advance(segment.bytes());
      }
    }
    ends.put(log.shardId(), end);
    return true;
  }

  private void add(ShardLog log, Dependent entry) {
    SortedMap<ShardId, Long> indexes = new TreeMap<>(entry.after().indexes());
    indexes.replaceAll((shard, index) -> Math.min(index, finalIndexes.getOrDefault(shard, index)));
    indexes.forEach((shard, index) -> needed.merge(shard, index, Math::max));
    finder.add(log.shardId(), entry.index(), new Dependencies(indexes));
  }

  private List<Dependent> dependents(Segment segment, long end) throws RecoveryException {
    List<Dependent> dependents = new ArrayList<>();
    for (ArchivedEntry entry : reader.read(segment).getEntriesList()) {
      if (!entry.getSkipped() && entry.getIndex() <= end) {
        Dependencies after = CutFinder.dependenciesOf(Entries.decode(segment, entry));
        if (!after.indexes().isEmpty()) {
          dependents.add(new Dependent(entry.getIndex(), after));
        }
      }
    }
    return dependents;
  }
}
