package io.flotilla.cli.follow;

import static java.util.Objects.requireNonNull;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.SlotOrder;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.StreamPosition;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import io.flotilla.proto.metadata.LiveMigration;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Keeps Flotilla equal to the source, by alternating between rounds and pages of a full scan.
 *
 * <pre>
 *   PSYNC ─▶ ReplicationLink ─▶ PendingChanges ─▶ round ─┐
 *                                                        ├─▶ KeyCopier: DUMP ─▶ SyncKeys
 *   SCAN of both sides ─────────────────────▶ FullScan ──┘
 * </pre>
 *
 * <p>A <em>round</em> notes the streams' positions and copies all keys that are pending by then.
 *
 * <p>Invariant: a key that differs is pending, or its change is still in a stream, or a running or
 * requested scan will visit it, or it is among the {@link Problems}. The checkpoint has the same
 * property, but keeps only the first problems; the cut-over finds all of them again. If the source
 * refuses PSYNC, the invariant holds only from the start of the {@link FinalScan}.
 */
final class Follower implements AutoCloseable {
  /** The minimum time between rounds. Repeated writes to a key within it cost one copy. */
  private static final Duration ROUND_INTERVAL = Duration.ofMillis(200);

  /** A scan gets this multiple of a round's time: lag is harmless until the scan has ended. */
  private static final int SCAN_SHARE = 4;

  private static final long MIN_SCAN_SLICE_MILLIS = 1_000;
  private static final long MAX_SCAN_SLICE_MILLIS = 15_000;

  /** Each round copies the frequently written keys again, which is of no use in the first copy. */
  private static final long MIN_FIRST_COPY_SLICE_MILLIS = 10_000;

  /** After this time, a round starts without the rest of the streams. */
  private static final Duration STREAM_WAIT = Duration.ofSeconds(1);

  private static final Duration SLOW_ROUND = Duration.ofSeconds(20);
  private static final Duration INDEX_INTERVAL = Duration.ofSeconds(30);
  private static final int KEYS_PER_COPY = 3_000;

  private final RedisSource source;
  private final FollowTarget target;
  private final FollowOptions options;
  private final CheckpointFile checkpoint;
  private final FollowProgress progress;
  private final PendingChanges changes;
  private final Problems problems;
  private final KeyCopier copier;
  private final FullScan scan;
  private final ReplicationLinks links;
  private final CopyPoint point;
  private final String migrationId;
  private List<String> checkedSourceIds = List.of();
  private List<Integer> missedDatabases = List.of();

  /** Pending large keys that wait for their cool-down. */
  private Set<KeyName> postponed;

  /** The positions at the start of the last completed round. */
  private List<StreamPosition> copiedUpTo;

  private Stopwatch lag = new Stopwatch();
  private Stopwatch indexesCompared = new Stopwatch();
  private boolean roundWasComplete;
  private long definitionsVersion;
  private long cleanedUpToFence;
  private int scansStarted;

  /** Whether a first copy must be followed by a comparison, which predicts the downtime. */
  private boolean needsMeasurement;

  /** Keeps a key that has expired at both sides from counting among the {@link #differences}. */
  private boolean roundsCompareFirst;

  Follower(
      RedisSource source,
      FollowTarget target,
      FollowOptions options,
      CheckpointFile checkpoint,
      FollowCheckpoint from,
      CopyPoint.Recorder recorder,
      FollowProgress progress)
      throws IOException {
    this.source = source;
    this.target = target;
    this.options = options;
    this.checkpoint = checkpoint;
    this.progress = progress;
    this.changes =
        new PendingChanges(
            options.databases(), PendingChanges.DEFAULT_MAX_BYTES, from.getMultiSlotWritesMap());
    from.getOtherWrittenDatabasesList().forEach(changes::otherDatabaseWritten);
    this.problems = new Problems(progress::event);
    this.copier = new KeyCopier(source, target, options, changes, problems);
    this.scan = new FullScan(source, target, copier, options.databases(), from.getScansList());
    this.links = new ReplicationLinks(source, changes, from.getPositionsList());
    this.migrationId = from.getMigrationId();
    this.point = new CopyPoint(recorder);
    this.postponed = new HashSet<>(from.getPendingList());
    this.copiedUpTo = from.getPositionsList();
    if (options.cutOver() || from.getRescan()) {
      changes.unknownKeysChanged(
          options.cutOver()
              ? "the cut-over compares every key"
              : "the previous run missed changes");
    }
  }

  /** Starts replication. Changes nothing in Flotilla. */
  void connect() throws IOException {
    refresh();
    links.awaitStreaming(progress);
    needsMeasurement = !isStreaming();
    if (!isStreaming() && !scan.isRunning()) {
      changes.unknownKeysChanged("the source refuses PSYNC");
    }
    if (changes.needsScan()) {
      scan.cancel();
    }
  }

  /** Whether the source sends its changes. Otherwise only a scan finds them. */
  boolean isStreaming() {
    return !links.areRefused();
  }

  /** Makes the next step start a new scan, with no measurement after it. */
  void startFinalScan(String cause) {
    needsMeasurement = false;
    scan.cancel();
    changes.unknownKeysChanged(cause);
  }

  /** Starts to watch the streams for the writes of clients. */
  WriteWatch watchWrites(boolean sharedServer) throws IOException {
    refresh();
    // A Flotilla node counts only the calls of its own clients.
    boolean countsAllCalls = !options.writesStopped() || !source.masters().getFirst().isFlotilla();
    roundsCompareFirst = sharedServer || !countsAllCalls;
    return new StreamWriteWatch(
        source, links, copier, options.databases(), roundsCompareFirst, countsAllCalls);
  }

  /** Runs a round, and a part of the scan if there is one. */
  void step() throws IOException {
    Stopwatch step = new Stopwatch();
    target.requireCurrentRun();
    if (!scan.isRunning() && changes.needsScan()) {
      startScan();
    }
    round(true);
    if (cleanedUpToFence != target.fencesSet()) {
      cleanedUpToFence = target.fencesSet();
      scan.addCleanup();
    }
    // The round after a scan is long, and belongs to its load. A cut-over must instead rehearse
    // beside the snapshots.
    boolean roundFollows = scan.isRunning() && isStreaming() && !options.cutOver();
    advanceScan(step.elapsed());
    if (!roundFollows) {
      scan.endLoad();
    }
    if (needsMeasurement && !needsScan()) {
      needsMeasurement = false;
      if (comparisonTime().isZero()) {
        changes.unknownKeysChanged("a comparison measures the downtime of the cut-over");
      }
    }
    checkpoint.update(state ->
        state
            .clearPositions()
            .addAllPositions(copiedUpTo)
            .clearPending()
            .addAllPending(postponed)
            .addAllPending(problems.firstKeys())
            .clearProblems()
            .addAllProblems(problems.lines())
            .clearScans()
            .addAllScans(scan.remaining())
            .setScanOnly(!isStreaming())
            .setComparisonMillis(
                comparisonTime().isZero()
                    ? state.getComparisonMillis()
                    : comparisonTime().toMillis())
            .setRescan(changes.needsScan())
            .clearOtherWrittenDatabases()
            .addAllOtherWrittenDatabases(changes.otherWrittenDatabases())
            .putAllMultiSlotWrites(changes.multiSlotWrites()));
    links.copied(copiedUpTo);
    point.reportIfDue(problems.count());
    progress.recovered();
    showStatus(0);
    Pause.of(ROUND_INTERVAL.minus(step.elapsed()));
  }

  /** Makes the next {@link #drain} copy the keys whose changes a stream may lack. */
  void recheckCuckooFilters() {
    postponed.addAll(copier.cuckooFilters());
  }

  /** Runs a round that postpones no key. Returns whether it left Flotilla {@link #isCaughtUp}. */
  boolean drain() throws IOException {
    round(false);
    return isCaughtUp();
  }

  /** Whether Flotilla has all writes from before the last round, except to postponed keys. */
  boolean isCaughtUp() {
    return roundWasComplete && !needsScan();
  }

  /** Whether a scan is running or requested. */
  boolean needsScan() {
    return scan.isRunning() || changes.needsScan();
  }

  /** Prepares another attempt after a failure. */
  void recover(IOException failure) {
    roundWasComplete = false;
    source.disconnect();
    progress.failed(String.valueOf(failure.getMessage()));
    showStatus(0);
    Pause.of(Pause.RETRY);
  }

  private void refresh() throws IOException {
    source.refresh();
    requireSameCluster();
    links.leaveStoppingMasters();
    if (!options.cutOver()) { // A process with another checkpoint may have cut over.
      WriteRefusal.requireAbsent(source);
    }
    if (links.hasLostMaster()) {
      requireDataSurvived();
      // Even if the new master could continue the stream, values that were read from the old one
      // may include writes that the new one never received.
      scan.cancel();
      changes.unknownKeysChanged("a master of the source has changed");
    }
    links.update();
  }

  /** A node keeps its run ID when an unsafe recovery gives its cluster another. */
  private void requireSameCluster() throws IOException {
    List<String> ids = RecordedMigration.runIds(source);
    if (!ids.equals(checkedSourceIds)) {
      LiveMigration latest = target.migration();
      if (latest.getId().equals(migrationId)) {
        new RecordedMigration(latest, source, options).requireSameCluster();
      }
      checkedSourceIds = ids;
    }
  }

  /** After a restart without persistence, Flotilla may have the only copy of the data. */
  private void requireDataSurvived() throws IOException {
    long sourceKeys = options.databases().sum(source, ServerInfo::keys);
    long targetKeys = target.countKeys(options.databases());
    if (2 * (targetKeys - sourceKeys) > targetKeys / source.masters().size()) {
      throw new CliException(
          ExitCode.REFUSED,
          "source-lost-data",
          "The source has restarted or failed over, and now has "
              + sourceKeys
              + " keys while Flotilla has "
              + targetKeys
              + ". Flotilla's keys were kept. To make them equal to the source's, "
              + (migrationId.isEmpty()
                  ? "delete " + checkpoint.path() + " and pass --replace."
                  : "pass --replace-migration "
                      + migrationId
                      + ". To use them instead, run `flotilla migration abandon`."));
    }
  }

  private void startScan() throws IOException {
    String cause = requireNonNull(changes.takeScanCause());
    try {
      refresh();
      if (links.areStreaming()) {
        scan.start(target.countKeys(options.databases()) == 0);
        problems.clearKeys();
        scansStarted++;
        progress.event("Scanning all keys, because " + cause + ".");
      }
    } finally {
      if (!scan.isRunning()) {
        changes.unknownKeysChanged(cause);
      }
    }
  }

  private void advanceScan(Duration roundTime) throws IOException {
    Duration limit =
        Duration.ofMillis(
            Math.clamp(
                SCAN_SHARE * roundTime.toMillis(),
                scan.isFirstCopy() && isStreaming()
                    ? MIN_FIRST_COPY_SLICE_MILLIS
                    : MIN_SCAN_SLICE_MILLIS,
                MAX_SCAN_SLICE_MILLIS));
    Stopwatch slice = new Stopwatch();
    BooleanSupplier hasTime =
        () -> {
          showStatus(0);
          return !slice.exceeds(limit) && !changes.isHalfFull();
        };
    while (scan.isRunning()) {
      scan.advance(hasTime);
      if (!hasTime.getAsBoolean()) {
        return;
      }
    }
  }

  private void round(boolean mayPostpone) throws IOException {
    Stopwatch started = new Stopwatch();
    long startMillis = System.currentTimeMillis();
    copier.resetSlowest();
    long fence = target.fence();
    refresh();
    boolean complete = links.awaitOffsets(STREAM_WAIT);
    List<StreamPosition> positions = links.positions();
    Set<KeyName> keys = changes.take();
    keys.addAll(postponed);
    postponed = mayPostpone ? copier.coolingDown() : new HashSet<>();
    postponed.retainAll(keys);
    keys.removeAll(postponed);
    int count = keys.size();
    boolean hasAllChanges = isStreaming() && !needsScan(); // as of the keys that were taken
    try {
      if (!hasAllChanges) {
        point.scanIsNeeded();
      }
      copyAndRemove(keys);
    } finally {
      keys.forEach(changes::add);
    }
    if (started.exceeds(SLOW_ROUND) && count > KEYS_PER_COPY && changes.size() > count) {
      progress.event(
          "Warning: the copy is falling behind: "
              + changes.size()
              + " keys changed while "
              + count
              + " were copied. If this repeats, reduce the writes or add shards and CPUs.");
    }
    copyDefinitions(fence, /* alwaysCompareIndexes= */ !mayPostpone || areIndexesDue());
    copiedUpTo = positions;
    roundWasComplete = complete;
    if (complete) {
      lag = started;
    }
    if (complete && hasAllChanges && copiesAllDatabases()) {
      point.roundCompleted(startMillis, postponed);
    }
  }

  /** The source can start to use a database after the checks. */
  private boolean copiesAllDatabases() {
    List<Integer> missed = options.databases().missed(source.databases());
    if (!missed.isEmpty() && !missed.equals(missedDatabases)) {
      progress.event(
          "Warning: the source now has keys in databases "
              + missed
              + ", which are not copied. Start over with --keep-databases, or name the databases.");
    }
    missedDatabases = missed;
    return missed.isEmpty();
  }

  /** Flotilla's stream has no changes of indexes. */
  private boolean areIndexesDue() {
    return source.masters().getFirst().isFlotilla() && indexesCompared.exceeds(INDEX_INTERVAL);
  }

  private void copyDefinitions(long fence, boolean alwaysCompareIndexes) throws IOException {
    long version = changes.definitionsVersion();
    if (version != definitionsVersion && source.isRedis7()) {
      problems.setLibraries(
          target
              .syncLibraries(
                  SyncLibrariesRequest.newBuilder()
                      .setFence(fence)
                      .addAllPayloads(source.libraries()))
              .getProblemsList());
    }
    if (version != definitionsVersion || alwaysCompareIndexes) {
      problems.setIndexes(
          new IndexCopier(source, target, options)
              .sync(SyncIndexesRequest.newBuilder().setFence(fence)));
      indexesCompared = new Stopwatch();
    }
    definitionsVersion = version;
  }

  private void copyAndRemove(Set<KeyName> keys) throws IOException {
    List<KeyName> all =
        scan.isLoading() ? SlotOrder.sorted(keys, KeyName::getName) : List.copyOf(keys);
    try (SyncPipeline pipeline = scan.newPipeline()) {
      for (int from = 0; from < all.size(); from += KEYS_PER_COPY) {
        Map<Integer, List<KeyName>> byDatabase =
            all.subList(from, Math.min(all.size(), from + KEYS_PER_COPY)).stream()
                .collect(Collectors.groupingBy(KeyName::getDatabase));
        for (Map.Entry<Integer, List<KeyName>> each : byDatabase.entrySet()) {
          copier.copy(
              pipeline,
              each.getKey(),
              each.getValue().stream().map(KeyName::getName).toList(),
              roundsCompareFirst);
          pipeline.whenStored(() -> each.getValue().forEach(keys::remove));
        }
        showStatus(keys.size());
      }
    }
  }

  private void showStatus(int keysInRound) {
    String phase =
        scan.isRunning()
            ? scan.progress()
            : isCaughtUp() && isStreaming() ? "following" : "waiting";
    int pending = keysInRound + postponed.size() + changes.size();
    progress.status(
        phase
            + (isStreaming()
                ? ", lag " + Stopwatch.seconds(lag.elapsed()) + ", " + pending + " pending"
                : "")
            + ", "
            + copier.written()
            + " written"
            + (postponed.isEmpty() ? "" : ", large keys postponed: " + postponed.size())
            + (problems.count() == 0 ? "" : ", " + problems.count() + " invalid"));
  }

  /** The age of the newest state of the source whose changes have all been copied. */
  Duration lag() {
    return lag.elapsed();
  }

  /** The duration of this run's last comparison of all keys; zero if there was none. */
  Duration comparisonTime() {
    return scan.comparisonTime();
  }

  int scansStarted() {
    return scansStarted;
  }

  Problems problems() {
    return problems;
  }

  /** See {@link KeyCopier#differences}. */
  long differences() {
    return copier.differences();
  }

  /** Returns the slowest copy of a large key since the start of the last round. */
  Optional<KeyCopier.LargeCopy> slowestCopy() {
    return copier.slowest();
  }

  @Override
  public void close() {
    links.close();
  }
}
