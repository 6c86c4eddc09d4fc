package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.node.archive.recovery.Planner.Plan;
import io.flotilla.node.backup.IndependentKeys;
import io.flotilla.node.backup.OfflineBackup;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.RecoveryTarget;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.archive.SlotSources;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.rdb.RdbSink;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.function.ToLongFunction;
import java.util.zip.CRC32C;

/**
 * Recovers one point of an archive into a backup file.
 *
 * <pre>
 *   Planner        the newest base before the target, and an end for each log
 *   Cut            ends that split no transaction and no slot move
 *   ShardReplay    base + log ─▶ keys in RDB format, and a snapshot of locked and moving slots
 *   OfflineBackup  each slot from one shard ─▶ RDB file
 * </pre>
 */
final class Recovery {
  static final String SNAPSHOT_SUFFIX = ".snapshot";

  /** Dependencies shorten a log by the clocks' error, or by the time between two uploads. */
  private static final long NORMAL_SHORTENING_MILLIS = 30_000;

  /** A metadata record has the time at which another node noticed the change. */
  private static final long METADATA_DELAY_MILLIS = 30_000;

  /** The archive corrects only clocks that are further off than this. */
  private static final long MAX_CLOCK_ERROR_MILLIS = 5_000;

  private final Catalog catalog;
  private final Reporter reporter;
  private final Path workDirectory;
  private final String version;

  /** A shard's state at the cut, which is in its two files. */
  private record Replayed(
      ShardLog log, long index, ShardHead header, long entries, CutCount count) {}

  /** The plan's base is damaged, as the message describes. */
  private static final class DamagedBase extends IOException {
    private static final long serialVersionUID = 1;

    DamagedBase(String problem) {
      super(problem);
    }
  }

  Recovery(Catalog catalog, Reporter reporter, Path workDirectory, String version) {
    this.catalog = catalog;
    this.reporter = reporter;
    this.workDirectory = workDirectory;
    this.version = version;
  }

  /** Writes the backup. If a base is damaged, the previous one and its logs may serve instead. */
  ArchiveExport export(RecoveryTarget target, RdbSink output) throws IOException {
    return export(target, OptionalInt.empty(), output);
  }

  /** The same, with streams encoded as at this feature level instead of the archived one. */
  ArchiveExport export(RecoveryTarget target, OptionalInt encodingLevel, RdbSink output)
      throws IOException {
    Plan plan = new Planner(catalog, reporter).plan(target);
    catalog
        .unusableBases()
        .tailMap(plan.timeline().timeMillis())
        .values()
        .forEach(problem -> reporter.warn(problem + ", so an older base is used"));
    try {
      boolean newest = !target.hasAtMillis() && !target.hasBeforeFlush();
      long metadataMillis = plan.timeMillis() + (newest ? METADATA_DELAY_MILLIS : 0);
      long minVersion = target.hasEnd() ? Long.MAX_VALUE : plan.sync().state().getVersion();
      MetadataState metadata = catalog.metadataAt(plan.timeline(), metadataMillis, minVersion);
      MetadataState written =
          metadata.toBuilder()
              .setFeatureLevel(encodingLevel.orElse(metadata.getFeatureLevel()))
              .clearSearchIndexes()
              .addAllSearchIndexes(searchIndexes(plan, metadata))
              .build();
      List<Replayed> shards = replay(plan, written);
      warnIfOutdated(metadata, plan);
      return write(plan, shards, written, output);
    } catch (DamagedBase e) {
      catalog.discard(plan.timeline(), String.valueOf(e.getMessage()));
      return export(target, encodingLevel, output);
    } finally {
      for (ShardLog log : plan.timeline().logs()) {
        Files.deleteIfExists(snapshotFile(log));
        Files.deleteIfExists(keysFile(log));
      }
    }
  }

  /** A flush drops the indexes after the keys, but a slow clock can date that record before it. */
  private List<SearchIndex> searchIndexes(Plan plan, MetadataState metadata)
      throws RecoveryException {
    boolean dropped =
        plan.flushNumber() != 0
            && metadata.getSearchChangesCount() > 0
            && (plan.flushedDatabases().isEmpty() || plan.flushedDatabases().contains(0));
    List<SearchIndex> indexes =
        dropped
            ? catalog.lastIndexesBetween(
                plan.timeline(), plan.timeMillis() - MAX_CLOCK_ERROR_MILLIS, plan.timeMillis())
            : metadata.getSearchIndexesList();
    if (!indexes.equals(metadata.getSearchIndexesList())) {
      reporter.warn(
          "search indexes that were dropped just before the flush are recovered too, because the clocks may differ");
    }
    return indexes;
  }

  /** Only the logs show a change that follows the last record and the last base. */
  private void warnIfOutdated(MetadataState metadata, Plan plan) throws RecoveryException {
    MetadataHistory history = catalog.metadataHistory();
    for (ShardLog log : plan.timeline().logs()) {
      List<Segment> segments = log.segmentsThrough(plan.end(log));
      if (!segments.isEmpty()) {
        Segment last = segments.getLast();
        history.add(catalog.reader().read(last), last.key().timeMillis());
      }
    }
    history.doubtAbout(metadata, plan.timeMillis(), reporter).ifPresent(reporter::warn);
  }

  private Path snapshotFile(ShardLog log) {
    return workDirectory.resolve("shard-" + log.shard().getNumber() + SNAPSHOT_SUFFIX);
  }

  private Path keysFile(ShardLog log) {
    return workDirectory.resolve("keys-" + log.shard().getNumber() + SNAPSHOT_SUFFIX);
  }

  private List<Replayed> replay(Plan plan, MetadataState metadata) throws IOException {
    Cut cut = Cut.find(plan, catalog.reader(), reporter);
    List<ShardLog> logs = plan.timeline().logs().stream().filter(log -> cut.end(log) > 0).toList();
    ToLongFunction<ShardLog> bytes =
        log -> ShardReplay.bytes(catalog.reader(), plan.timeline(), log, cut.end(log));
    // Writing a shard's keys takes about half as long as replaying it.
    reporter.begin("Replaying", logs.stream().mapToLong(bytes).sum() * 3 / 2);
    return ParallelReplays.run(
        logs, bytes, log -> replay(plan, cut, log, metadata, bytes.applyAsLong(log) / 2));
  }

  private Replayed replay(
      Plan plan, Cut cut, ShardLog log, MetadataState metadata, long writingProgress)
      throws IOException {
    ShardReplay replay = new ShardReplay(catalog.reader(), reporter, plan.timeline(), log);
    try {
      replay.loadBase();
    } catch (RecoveryException e) {
      throw new DamagedBase(Catalog.damage(e));
    }
    long end = cut.end(log);
    replay.replayThrough(end);
    if (end == log.lastIndex() && plan.followsRemovalOf(log)) {
      replay.requireDrained();
    }
    ClusterFlush.Entry flush = plan.flushEntries().get(log.groupId());
    boolean shortened = end < plan.end(log);
    if (shortened && flush != null) {
      reporter.warn(
          log.name()
              + " may lack its last writes before its flush, because a transaction or slot move ran"
              + " after another shard's flush. To recover them, use --at "
              + reporter.time(flush.timeMillis() - 1));
    } else if (shortened && replay.timeMillis() < plan.timeMillis() - NORMAL_SHORTENING_MILLIS) {
      reporter.warn(
          log.name()
              + " is recovered only until "
              + reporter.time(replay.timeMillis())
              + ", because its next transaction or slot move is incomplete in another shard's log");
    }
    if (flush != null && flush.index() == end + 1) {
      replay.applyItemsBeforeFlush(end + 1, cut::satisfies, snapshotFile(log));
    } else if (end < log.lastIndex()) {
      replay.advanceTo(plan.timeMillis());
    }
    ShardHead header = replay.header();
    replay.abandonMigration();
    SlotSet independent = IndependentKeys.slots(header);
    replay.writeSnapshot(SlotSet.ALL.where(slot -> !independent.has(slot)), snapshotFile(log));
    CutCount count = replay.writeKeys(independent, metadata, keysFile(log), writingProgress);
    return new Replayed(log, end, header, replay.entries(), count);
  }

  private ArchiveExport write(
      Plan plan, List<Replayed> shards, MetadataState metadata, RdbSink output) throws IOException {
    Map<ShardId, SlotSet> slots = chooseSlots(plan, shards);
    List<OfflineBackup.Snapshot> snapshots =
        shards.stream()
            .filter(each -> each.header().hasHash())
            .map(each ->
                new OfflineBackup.Snapshot(
                    each.log().shard().getNumber(),
                    each.log().shard().getId(),
                    each.index(),
                    snapshotFile(each.log()),
                    slots.getOrDefault(each.log().shardId(), SlotSet.NONE),
                    keysFile(each.log()),
                    each.count()))
            .toList();
    OfflineBackup backup =
        new OfflineBackup((done, total, keys) -> reporter.update("Writing", done, total, keys));
    CRC32C checksum = new CRC32C();
    RdbSink checksummed =
        (bytes, from, length) -> {
          checksum.update(bytes, from, length);
          output.write(bytes, from, length);
        };
    BackupReport report =
        backup.write(snapshots, metadata, plan.timeMillis(), version, checksummed);
    return ArchiveExport.newBuilder()
        .setBackup(report)
        .setFileChecksum(checksum.getValue())
        .setLargestValueBytes(backup.largestValueBytes())
        .addAllDatabaseBytes(backup.databaseBytes())
        .setMaxmemoryBytes(maxmemoryBytes(metadata))
        .setBaseMillis(plan.timeline().timeMillis())
        .setEntries(shards.stream().mapToLong(Replayed::entries).sum())
        .setBeforeFlush(plan.flushNumber())
        .addAllFlushedDatabases(plan.flushedDatabases())
        .build();
  }

  private static long maxmemoryBytes(MetadataState metadata) {
    return metadata.getSettingsList().stream()
        .filter(each -> each.getName().equals("maxmemory") && each.getValue().matches("\\d{1,18}"))
        .mapToLong(each -> Long.parseLong(each.getValue()))
        .findAny()
        .orElse(0);
  }

  private static Map<ShardId, SlotSet> chooseSlots(Plan plan, List<Replayed> shards)
      throws RecoveryException {
    Map<ShardId, ShardHead> headers = new HashMap<>();
    shards.forEach(each -> headers.put(each.log().shardId(), each.header()));
    SlotSet assigned =
        SlotSet.of(
            plan.timeline().manifest().getMetadata().getSlotsList(),
            owned -> owned.getRange().getFirst(),
            owned -> owned.getRange().getLast());
    try {
      return SlotSources.choose(headers, assigned);
    } catch (SlotSources.InconsistentCutException e) {
      throw RecoveryException.damaged(
          "the shards' logs do not fit together at this point: "
              + e.getMessage()
              + ". Try a slightly earlier or later time");
    }
  }
}
