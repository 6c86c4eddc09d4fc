package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.recovery.RecoveryTarget;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Chooses the base for a target, and where each log ends before dependencies are considered. */
final class Planner {
  /**
   * Shards that were not flushed end this long after the flush, so that an ordinary difference
   * between clocks cannot exclude a write that was acknowledged before it.
   */
  private static final long CLOCK_ERROR_MILLIS = 250;

  /** A flush this shortly before the chosen one is probably the one that the user means. */
  private static final long REPEATED_FLUSH_MILLIS = 60_000;

  /**
   * The inputs of a recovery.
   *
   * @param timeMillis the time that the result represents
   * @param ends by group, the last index to apply, unless dependencies require another
   * @param flushNumber the flush to stop before, or 0
   * @param flushedDatabases see {@link ClusterFlush#databases}
   * @param flushEntries by group, that flush's entry
   * @param limits by group, how far the flushed shards' dependencies may extend a log
   * @param sync the sync that the result includes, whatever the times are
   */
  record Plan(
      Timeline timeline,
      long timeMillis,
      Map<String, Long> ends,
      int flushNumber,
      List<Integer> flushedDatabases,
      Map<String, ClusterFlush.Entry> flushEntries,
      Map<String, Long> limits,
      LastSync sync) {
    /** Whether the shard was removed, and its whole log precedes the recovered time. */
    boolean followsRemovalOf(ShardLog log) {
      return (timeMillis > log.endMillis() || sync.followsRemovalOf(log)) && timeline.isClosed(log);
    }

    long end(ShardLog log) {
      return Objects.requireNonNull(ends.get(log.groupId()));
    }
  }

  private final Catalog catalog;
  private final Reporter reporter;

  Planner(Catalog catalog, Reporter reporter) {
    this.catalog = catalog;
    this.reporter = reporter;
  }

  Plan plan(RecoveryTarget target) throws RecoveryException {
    if (!target.hasAtMillis()) {
      requireBaseAfterFork();
    }
    if (catalog.timelines().isEmpty()) {
      throw RecoveryException.damaged("the archive has no usable base" + unusableBases());
    }
    return switch (target.getPointCase()) {
      case AT_MILLIS -> at(target.getAtMillis());
      case END -> end();
      case BEFORE_FLUSH -> beforeFlush(target.getBeforeFlush());
      case POINT_NOT_SET -> latest();
    };
  }

  /** Without such a base, the latest point and the last flush are ambiguous. */
  private void requireBaseAfterFork() throws RecoveryException {
    Fork fork = catalog.fork().orElse(null);
    List<Timeline> timelines = catalog.timelines();
    if (fork != null
        && !timelines.isEmpty()
        && timelines.getLast().timeMillis() < fork.untilMillis()) {
      throw RecoveryException.damaged(
          "the newest data cannot be recovered, because the archive mixes two histories. To recover"
              + " the data from before that, add --at "
              + reporter.time(timelines.getLast().endMillis()));
    }
  }

  private String unusableBases() {
    return catalog.unusableBases().values().stream()
        .map(problem -> "; " + problem)
        .collect(Collectors.joining());
  }

  /** A hole hides newer writes, which the user must agree to lose. */
  private Plan latest() throws RecoveryException {
    Timeline newest = catalog.timelines().getLast();
    long millis = newest.endMillis();
    Optional<ShardLog> hole = newest.firstHole();
    if (hole.isPresent()) {
      throw RecoveryException.damaged(
          hole.get().describeEnd()
              + unusableBases()
              + ". To recover the data from before that, add --at "
              + reporter.time(millis));
    }
    requireNoLaterBase(newest);
    newest
        .laggard(newest.furthestMillis())
        .ifPresent(log ->
            reporter.warn(
                log.describeEnd()
                    + ", but others continue until "
                    + reporter.time(newest.furthestMillis())
                    + ". --at end also recovers their later writes"));
    return at(newest, millis, catalog.lastSync());
  }

  /** An older base replaces a damaged one only if its logs reach that far. */
  private void requireNoLaterBase(Timeline timeline) throws RecoveryException {
    long millis = timeline.endMillis();
    if (catalog.hasUnusableBaseAfter(timeline)) {
      throw RecoveryException.damaged(
          "the newest data cannot be recovered"
              + unusableBases()
              + ". To recover older data, add --at "
              + reporter.time(millis));
    }
  }

  private Plan at(long millis) throws RecoveryException {
    Timeline timeline = newest(each -> each.contains(millis), reporter.time(millis), millis);
    return at(timeline, millis, LastSync.NONE);
  }

  private Plan at(Timeline timeline, long millis, LastSync sync) throws RecoveryException {
    Map<String, Long> ends = new HashMap<>();
    for (ShardLog log : timeline.logs()) {
      long index = indexAt(log, millis);
      ends.put(log.groupId(), Math.max(index, sync.indexIn(log)));
    }
    return new Plan(timeline, millis, ends, 0, List.of(), Map.of(), Map.of(), sync);
  }

  private Plan end() throws RecoveryException {
    Timeline newest = catalog.timelines().getLast();
    requireNoLaterBase(newest);
    newest.firstHole().ifPresent(log -> reporter.warn(log.describeEnd()));
    Map<String, Long> ends =
        newest.logs().stream().collect(Collectors.toMap(ShardLog::groupId, ShardLog::lastIndex));
    return new Plan(
        newest,
        newest.furthestMillis(),
        ends,
        0,
        List.of(),
        Map.of(),
        Map.of(),
        catalog.lastSync());
  }

  private Timeline newest(Predicate<Timeline> suitable, String target, long millis)
      throws RecoveryException {
    return catalog.timelines().stream()
        .filter(suitable)
        .max(Comparator.comparingLong(Timeline::timeMillis))
        .orElseThrow(() ->
            RecoveryException.unavailable(
                "the archive cannot recover the data as of "
                    + target
                    + Coverage.of(catalog).describeAround(millis, reporter)
                    + unusableBases()));
  }

  private Plan beforeFlush(int requested) throws RecoveryException {
    List<ClusterFlush> flushes = flushes(requested);
    int number = requested == 0 ? flushes.size() : requested;
    ClusterFlush flush = flushes.get(number - 1);
    String name = "flush " + number + " (" + describe(flush) + ")";
    Timeline timeline = newest(flush::isRecoverableFrom, "just before " + name, flush.timeMillis());
    reporter.notice("Recovering the data from just before " + name + ".");
    if (number > 1) {
      warnIfRepeated(flushes.get(number - 2), number - 1, flush);
    }
    Map<String, Long> ends = new HashMap<>();
    Map<String, ClusterFlush.Entry> flushEntries = new HashMap<>();
    Map<String, Long> limits = new HashMap<>();
    for (ShardLog log : timeline.logs()) {
      ClusterFlush.Entry entry = flush.entry(log.groupId());
      if (entry != null) {
        flushEntries.put(log.groupId(), entry);
      }
      long end =
          entry != null ? entry.index() : indexAt(log, flush.timeMillis() + CLOCK_ERROR_MILLIS);
      long limit = before(flushes.subList(number - 1, flushes.size()), log);
      limits.put(log.groupId(), limit);
      ends.put(log.groupId(), Math.min(end, limit));
    }
    return new Plan(
        timeline,
        flush.timeMillis(),
        ends,
        number,
        flush.databases(),
        flushEntries,
        limits,
        LastSync.NONE);
  }

  /** Returns the archive's flushes, which must include the requested one. */
  private List<ClusterFlush> flushes(int requested) throws RecoveryException {
    Flushes flushes = Flushes.read(catalog);
    if (!flushes.damagedSegments().isEmpty()) {
      throw RecoveryException.damaged(
          flushes.damagedSegments().getFirst()
              + ". It records a flush, so flushes cannot be numbered. Use --at TIME");
    }
    int count = flushes.all().size();
    if (count < Math.max(1, requested)) {
      throw RecoveryException.unavailable(
          (count == 0 ? "the archive has no flush" : "the archive's last flush is number " + count)
              + ". If the flush was recent, run `flotilla archive sync` first");
    }
    return flushes.all();
  }

  private String describe(ClusterFlush flush) {
    return flush.command() + " at " + reporter.time(flush.timeMillis());
  }

  private void warnIfRepeated(ClusterFlush previous, int number, ClusterFlush chosen) {
    if (chosen.timeMillis() - previous.lastMillis() <= REPEATED_FLUSH_MILLIS) {
      reporter.warn(
          "another flush ("
              + describe(previous)
              + ") came shortly before. To recover the keys that it deleted, use --before-flush "
              + number
              + ". If some of them have been written or restored since, a restore also needs --existing replace");
    }
  }

  /** Returns the log's last index before the shard's first entry among these flushes. */
  private static long before(List<ClusterFlush> flushes, ShardLog log) {
    return flushes.stream()
        .map(flush -> flush.entry(log.groupId()))
        .filter(Objects::nonNull)
        .map(ClusterFlush.Entry::index)
        .filter(log::has)
        .mapToLong(index -> index - 1)
        .reduce(log.lastIndex(), Math::min);
  }

  /**
   * Returns the last index up to a time. It searches backward, so that one segment from a clock
   * that was far ahead does not hide all later ones.
   */
  private long indexAt(ShardLog log, long millis) throws RecoveryException {
    List<Segment> chain = log.chain();
    int whole = chain.size();
    while (whole > 0 && chain.get(whole - 1).key().timeMillis() > millis) {
      whole--;
    }
    long index = whole == 0 ? log.start().getIndex() : chain.get(whole - 1).key().lastIndex();
    if (whole == chain.size()) {
      return index;
    }
    Segment segment = chain.get(whole);
    LogSegment content = catalog.reader().read(segment);
    for (ArchivedEntry entry : content.getEntriesList()) {
      if (entry.getIndex() > index && !entry.getSkipped()) {
        if (Entries.timeMillis(content, Entries.decode(segment, entry)) > millis) {
          break;
        }
        index = entry.getIndex();
      }
    }
    return index;
  }
}
