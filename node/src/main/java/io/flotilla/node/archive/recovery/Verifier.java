package io.flotilla.node.archive.recovery;

import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.proto.recovery.RecoveryTarget;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Proves that an archive can be restored. Each shard's log is replayed from one base to the next,
 * where it must produce that base's digest. The end of the archive is then recovered like an
 * export. A problem does not end the verification, so that all damaged shards are reported.
 */
final class Verifier {
  private final Catalog catalog;
  private final Reporter reporter;
  private final Recovery recovery;
  private final Set<String> problems = new LinkedHashSet<>();
  private final ArchiveVerification.Builder result = ArchiveVerification.newBuilder();

  /** By group: the digest that the replay from the previous base has produced. */
  private final Map<String, String> replayed = new HashMap<>();

  Verifier(Catalog catalog, Reporter reporter, Recovery recovery) {
    this.catalog = catalog;
    this.reporter = reporter;
    this.recovery = recovery;
  }

  ArchiveVerification verify() throws IOException {
    catalog.fork().ifPresent(fork -> problems.add(fork.describe(reporter)));
    problems.addAll(catalog.unusableBases().values());
    problems.addAll(catalog.damagedRecords());
    problems.addAll(catalog.missingRecords());
    Coverage coverage = Coverage.of(catalog);
    List<Timeline> timelines = List.copyOf(catalog.timelines());
    for (int i = 0; i < timelines.size(); i++) {
      verify(timelines.get(i), i + 1 < timelines.size() ? timelines.get(i + 1) : null);
    }
    if (!timelines.isEmpty()) {
      timelines.getLast().firstHole().ifPresent(log -> problems.add(log.describeEnd()));
      recoverEnd();
    }
    return result
        .setClusterId(catalog.reader().keys().history().clusterId())
        .setBases(timelines.size())
        .setObjects(catalog.reader().objectsRead())
        .addAllWindows(coverage.windows())
        .addAllGaps(coverage.gaps())
        .addAllProblems(problems)
        .build();
  }

  private void verify(Timeline timeline, @Nullable Timeline next) throws IOException {
    List<ShardLog> logs =
        timeline.logs().stream()
            .filter(log -> next != null || replayed.containsKey(log.groupId()))
            .toList();
    reporter.begin(
        "Checking the base of " + reporter.time(timeline.timeMillis()),
        logs.stream()
            .mapToLong(log -> ShardReplay.bytes(catalog.reader(), timeline, log, end(log, next)))
            .sum());
    for (ShardLog log : logs) {
      try {
        verify(timeline, log, next);
      } catch (RecoveryException e) {
        problems.add(Catalog.damage(e));
      }
    }
  }

  /** The last index that is recovered from this base and not from the next. */
  private static long end(ShardLog log, @Nullable Timeline next) {
    return next == null
        ? log.start().getIndex()
        : Math.min(log.lastIndex(), startIndex(next, log.groupId()));
  }

  private static long startIndex(Timeline timeline, String groupId) {
    return timeline.log(groupId).map(log -> log.start().getIndex()).orElse(Long.MAX_VALUE);
  }

  private void verify(Timeline timeline, ShardLog log, @Nullable Timeline next) throws IOException {
    String expected = replayed.remove(log.groupId());
    ShardReplay replay = new ShardReplay(catalog.reader(), reporter, timeline, log);
    replay.loadBase();
    if (expected != null) {
      result.setComparisons(result.getComparisons() + 1);
      if (!expected.equals(replay.digest())) {
        problems.add(
            "replaying the log of "
                + log.name()
                + " gives other data than the base of "
                + reporter.time(timeline.timeMillis())
                + " has at entry "
                + log.start().getIndex());
      }
    }
    long end = end(log, next);
    replay.replayThrough(end);
    result.setEntries(result.getEntries() + replay.entries());
    if (next != null && next.log(log.groupId()).isEmpty() && timeline.isClosed(log)) {
      replay.requireDrained();
    }
    if (next != null && end > 0 && end == startIndex(next, log.groupId())) {
      replayed.put(log.groupId(), replay.digest());
    }
  }

  private void recoverEnd() throws IOException {
    try {
      ArchiveExport export =
          recovery.export(
              RecoveryTarget.newBuilder().setEnd(true).build(), (bytes, from, length) -> {});
      result
          .setEntries(result.getEntries() + export.getEntries())
          .setKeys(export.getBackup().getKeys());
    } catch (RecoveryException e) {
      String problem = Catalog.damage(e);
      if (catalog.unusableBases().values().stream().noneMatch(problem::contains)) {
        problems.add(problem);
      }
    }
    problems.addAll(catalog.unusableBases().values());
  }
}
