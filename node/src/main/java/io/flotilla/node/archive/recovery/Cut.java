package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.node.archive.recovery.Planner.Plan;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.statemachine.archive.CutFinder;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The last entry to apply in each log, such that transactions and slot moves are whole.
 *
 * @param removed the shards that were removed before the base
 */
record Cut(Map<ShardId, Long> ends, Set<ShardId> removed) {
  private record Dependent(long index, Dependencies after) {}

  /** Reads the logs up to the plan's ends, and shortens them as their dependencies require. */
  static Cut find(Plan plan, ArchiveReader reader, Reporter reporter) throws RecoveryException {
    List<ShardLog> logs = plan.timeline().logs();
    Set<ShardId> removed =
        plan.timeline().manifest().getMetadata().getRemovedShardsList().stream()
            .map(shard -> new ShardId(shard.getId()))
            .collect(Collectors.toSet());
    Map<ShardId, Long> proposed = new HashMap<>();
    logs.forEach(log -> proposed.put(log.shardId(), plan.end(log)));
    CutFinder finder = new CutFinder(removed::contains);
    reporter.begin(
        "Reading logs",
        logs.stream()
            .flatMap(log -> log.segmentsThrough(plan.end(log)).stream())
            .mapToLong(Segment::bytes)
            .sum());
    for (ShardLog log : logs) {
      scan(log, plan.end(log), finder, reader, reporter);
    }
    return new Cut(finder.shorten(proposed), removed);
  }

  private static void scan(
      ShardLog log, long end, CutFinder finder, ArchiveReader reader, Reporter reporter)
      throws RecoveryException {
    List<Segment> segments = log.segmentsThrough(end);
    long scanned = log.start().getIndex();
    try (var loaded =
        new Prefetcher<>(segments, Segment::bytes, segment -> dependents(reader, segment, end))) {
      for (Segment segment : segments) {
        for (Dependent entry : loaded.next()) {
          if (entry.index() > scanned) {
            finder.add(log.shardId(), entry.index(), entry.after());
          }
        }
        scanned = segment.key().lastIndex();
        reporter.advance(segment.bytes());
      }
    }
  }

  private static List<Dependent> dependents(ArchiveReader reader, Segment segment, long end)
      throws RecoveryException {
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

  long end(ShardLog log) {
    return Objects.requireNonNull(ends.get(log.shardId()));
  }

  /** Whether the cut has everything that this entry comes after. */
  boolean satisfies(LogEntry entry) {
    return CutFinder.dependenciesOf(entry).indexes().entrySet().stream()
        .allMatch(needed ->
            removed.contains(needed.getKey())
                || needed.getValue() <= ends.getOrDefault(needed.getKey(), -1L));
  }
}
