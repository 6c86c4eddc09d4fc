package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.node.archive.recovery.Planner.Plan;
import io.flotilla.statemachine.archive.CutFinder;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.LogEntry;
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
  /** Reads the logs up to the plan's ends, and adjusts them as their dependencies require. */
  static Cut find(Plan plan, ArchiveReader reader, Reporter reporter) throws RecoveryException {
    List<ShardLog> logs = plan.timeline().logs();
    Set<ShardId> removed =
        plan.timeline().manifest().getMetadata().getRemovedShardsList().stream()
            .map(shard -> new ShardId(shard.getId()))
            .collect(Collectors.toSet());
    CutFinder finder = new CutFinder(removed::contains);
    reporter.begin(
        "Reading logs",
        logs.stream()
            .flatMap(log -> log.segmentsThrough(plan.end(log)).stream())
            .mapToLong(Segment::bytes)
            .sum());
    DependencyScan scan = new DependencyScan(plan, finder, reader, reporter);
    scanCausesOfFlushedLogs(plan, scan);
    Map<ShardId, Long> proposed = new HashMap<>();
    for (ShardLog log : logs) {
      scan.through(log, plan.end(log));
      proposed.put(log.shardId(), scan.end(log));
    }
    return new Cut(finder.shorten(proposed), removed);
  }

  /**
   * Includes everything that the entries before a flush depend on, whatever the other shards'
   * clocks say. Shortening a flushed log instead would lose writes that the flush deleted.
   */
  private static void scanCausesOfFlushedLogs(Plan plan, DependencyScan scan)
      throws RecoveryException {
    boolean extended = !plan.flushEntries().isEmpty();
    while (extended) {
      extended = false;
      for (ShardLog log : plan.timeline().logs()) {
        long limit = Objects.requireNonNull(plan.limits().get(log.groupId()));
        boolean flushed = plan.flushEntries().containsKey(log.groupId());
        extended |= scan.through(log, flushed ? limit : Math.min(limit, scan.needed(log)));
      }
    }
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
