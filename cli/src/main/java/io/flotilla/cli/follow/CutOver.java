package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.WriteProbe;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.follow.FollowReport;
import io.flotilla.proto.follow.OriginalSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Ends a migration. A full scan compares every key while the source still accepts writes, and every
 * copy during this run is read back. Each key has thus been compared since its last change as soon
 * as the pending keys are drained, and only that step needs the source to refuse writes. Without
 * PSYNC, that step is a {@link FinalScan}.
 */
final class CutOver {
  /** A cut-over is attended, so it does not wait forever for either side. */
  private static final Duration MAX_LAG = Duration.ofMinutes(5);

  private static final int MAX_SCANS = 5;

  /** A key that is too slow by itself this often keeps changing. Each DUMP blocks the source. */
  private static final int MAX_SLOW_COPIES = 3;

  /** Rounds get shorter quickly, unless they are dominated by a large key. */
  private static final int MAX_REHEARSALS = 30;

  /** Writes are stopped only after a round that was this many times shorter than the limit. */
  private static final int SAFETY_FACTOR = 3;

  /** How long the streams must stay free of writes if the source cannot refuse all of them. */
  private static final Duration QUIET_PERIOD = Duration.ofSeconds(1);

  /** The counts can differ until Flotilla has removed its expired keys. */
  private static final int MAX_COUNTS = 10;

  private final RedisSource source;
  private final FollowTarget target;
  private final Follower follower;
  private final FollowOptions options;
  private final WriteRefusal refusal;
  private final FollowProgress progress;

  /** Scans before the confirmation do not count toward the limit after it. */
  private int scansBeforeConfirmation;

  private boolean readinessAnnounced;

  CutOver(
      RedisSource source,
      FollowTarget target,
      Follower follower,
      FollowOptions options,
      WriteRefusal refusal,
      FollowProgress progress) {
    this.source = source;
    this.target = target;
    this.follower = follower;
    this.options = options;
    this.refusal = refusal;
    this.progress = progress;
  }

  /** Throws if the cut-over would fail, or could not prove its result. */
  static void requirePossible(RedisSource source, FollowTarget target, FollowOptions options)
      throws IOException {
    if (!options.writesStopped()) {
      WriteRefusal.readSettings(source);
    }
    if (!target.setting("maxmemory-policy").equals("noeviction")) {
      throw new CliException(
          ExitCode.REFUSED,
          "target-evicts",
          "Flotilla could evict keys after they have been compared. Run `flotilla config set maxmemory-policy noeviction`, and change it back after the cut-over.");
    }
    if (needsQuietPeriod(source, options)
        && options.maxPause().compareTo(QUIET_PERIOD.multipliedBy(2)) < 0) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-options",
          "--max-pause must be at least 2s with --writes-stopped or before Redis 7.0.");
    }
  }

  /** Before Redis 7.0, scripts ignore the refusal. */
  private static boolean needsQuietPeriod(RedisSource source, FollowOptions options) {
    return options.writesStopped() || !source.isRedis7();
  }

  /** Compares all keys while the source accepts writes. */
  void prepare() throws IOException {
    if (isPauseUnlimited() && options.confirmation().equals(Confirmation.NONE)) {
      return; // The writers have stopped, so a scan before the final one would double the downtime.
    }
    catchUp();
    requireMostCopied(target.countKeys(options.databases()));
    if (!follower.isStreaming() && !isPauseUnlimited() && !fitsPause(follower.comparisonTime())) {
      throw tooSlow(
          "without PSYNC, comparing all keys",
          follower.comparisonTime(),
          "stop the writers and pass --writes-stopped");
    }
  }

  /**
   * The operator has stopped the writers for a whole scan, and a timeout would not restart them.
   */
  private boolean isPauseUnlimited() {
    return options.writesStopped() && !follower.isStreaming();
  }

  private void catchUp() {
    do {
      step();
      requireProgress();
    } while (!follower.isCaughtUp());
    requireAllCopied();
  }

  private void requireProgress() {
    if (follower.lag().compareTo(MAX_LAG) > 0
        || follower.scansStarted() - scansBeforeConfirmation > MAX_SCANS) {
      throw failure(
          "no-progress",
          "The copy does not catch up: the lag is "
              + Stopwatch.seconds(follower.lag())
              + " after "
              + follower.scansStarted()
              + " scans. Remove the cause that is shown above.");
    }
  }

  /** Keeps every key compared until the operator confirms. Call {@link #prepare} first. */
  void awaitConfirmation() {
    if (options.confirmation().equals(Confirmation.NONE)) {
      return;
    }
    announceReadiness();
    options
        .confirmation()
        .await(
            progress,
            () -> {
              step();
              announceReadiness();
            });
    scansBeforeConfirmation = follower.scansStarted();
    catchUp();
  }

  private void announceReadiness() {
    if (follower.needsScan() && readinessAnnounced) {
      readinessAnnounced = false;
      progress.event("Not ready: all keys must be compared again, which delays the cut-over.");
    } else if (follower.isCaughtUp() && !readinessAnnounced) {
      readinessAnnounced = true;
      progress.event(
          "Ready to cut over: all keys are compared, and "
              + (follower.isStreaming()
                  ? "the copy is kept current."
                  : "are compared again once writes stop.")
              + (options.writesStopped() ? " Stop the writers before you confirm." : ""));
    }
  }

  private void step() {
    try {
      follower.step();
    } catch (IOException e) {
      follower.recover(e);
    }
  }

  /** Stops writes and compares the remaining keys. On any failure, writes are allowed again. */
  void complete(FollowCheckpoint state, FollowReport.Builder report, MigrationClaim claim)
      throws IOException {
    requirePossible(source, target, options);
    boolean othersWrite =
        options.writesStopped()
            && !OtherDatabases.find(source, options.databases(), state).isEmpty();
    SourceReplicas replicas;
    int scans;
    do { // The search can be slow, so it precedes the rehearsal. A scan can mean a failover.
      scans = follower.scansStarted();
      replicas = options.writesStopped() ? SourceReplicas.NONE : SourceReplicas.find(source);
      if (follower.isStreaming()) {
        rehearse();
      }
    } while (scans != follower.scansStarted());
    // Masters come first, so that an abort restores them first.
    List<OriginalSettings> servers =
        new ArrayList<>(options.writesStopped() ? List.of() : WriteRefusal.readSettings(source));
    servers.addAll(replicas.settings());
    claim.prepareCutOver(WriteRefusal.undoCommands(servers, source.connector().url()));
    progress.event(
        options.writesStopped()
            ? "Checking that writes have stopped."
            : "Stopping writes at the source.");
    Stopwatch pause = new Stopwatch();
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    Future<?> timeout =
        timer.schedule(
            refusal::abort,
            isPauseUnlimited() ? Long.MAX_VALUE : options.maxPause().toMillis(),
            TimeUnit.MILLISECONDS);
    try {
      for (OriginalSettings server : servers) {
        refusal.begin(server, source);
      }
      report.setKeys(verify(pause, othersWrite));
      if (!options.writesStopped()) {
        testRefusal(pause, report);
      }
      if (!refusal.commit()) {
        throw timedOut();
      }
      claim.complete();
      report
          .setRefusedMillis(pause.elapsed().toMillis())
          .addAllSkipped(follower.problems().lines())
          .addAllUnprotectedReplicas(replicas.unprotected())
          .addAllUndoCommands(WriteRefusal.undoCommands(servers, source.connector().url()));
    } finally {
      timeout.cancel(false);
      timer.shutdown();
      refusal.abort();
    }
  }

  /** A server can accept the setting without enforcing it. */
  private void testRefusal(Stopwatch pause, FollowReport.Builder report) throws IOException {
    for (ServerInfo master : source.masters()) {
      WriteProbe probe = source.probeWrite(master.address());
      requireTime(pause);
      if (probe.outcome() == WriteProbe.Outcome.ACCEPTS) {
        throw failure(
            "still-writing",
            "The source at "
                + master.address()
                + " ignores min-replicas-to-write. Stop the writers yourself and pass --writes-stopped.");
      }
      if (probe.outcome() == WriteProbe.Outcome.UNKNOWN) {
        report.setRefusalUntested(probe.reply());
      }
      if (master.isFlotilla()) {
        report.setSourceMigrationId(refusal.value());
      }
    }
  }

  /** Runs rounds until one is short enough to predict that the last will fit into the pause. */
  private void rehearse() {
    Duration took = Duration.ZERO;
    String remedy = "reduce the writes, especially to large keys";
    int slowCopies = 0;
    for (int i = 0; i < MAX_REHEARSALS && slowCopies < MAX_SLOW_COPIES; i++) {
      Stopwatch round = new Stopwatch();
      follower.recheckCuckooFilters();
      boolean drained = tryDrain();
      took = round.elapsed();
      if (!drained) {
        catchUp();
      } else if (fitsPause(took)) {
        requireAllCopied();
        return;
      }
      Optional<KeyCopier.LargeCopy> slow =
          follower.slowestCopy().filter(copy -> !fitsPause(copy.took()));
      if (drained && slow.isPresent()) {
        slowCopies++;
        remedy = "stop the writer of " + slow.get().describe();
      }
    }
    throw tooSlow("copying the latest changes", took, remedy);
  }

  private boolean fitsPause(Duration work) {
    return work.multipliedBy(SAFETY_FACTOR).compareTo(options.maxPause()) <= 0;
  }

  private static CliException tooSlow(String work, Duration took, String remedy) {
    long enoughSeconds = took.multipliedBy(2L * SAFETY_FACTOR).toSeconds() + 2; // Durations vary.
    return failure(
        "pause-too-long",
        "Writes were not stopped, because %s takes %s ms, more than a third of --max-pause. Pass --max-pause=%ss, or %s."
            .formatted(work, took.toMillis(), enoughSeconds, remedy));
  }

  /** Returns the number of keys in Flotilla, once they are known to equal the source's. */
  private long verify(Stopwatch pause, boolean othersWrite) throws IOException {
    source.refresh();
    List<ServerInfo> stopped = source.masters();
    long maxKeys = options.databases().sum(source, ServerInfo::keys);
    WriteWatch watch =
        follower.isStreaming() ? follower.watchWrites(othersWrite) : scanAll(pause, othersWrite);
    if (follower.isStreaming()) {
      follower.recheckCuckooFilters();
    }
    drain(pause);
    watch.caughtUp();
    if (needsQuietPeriod(source, options)) {
      Pause.of(QUIET_PERIOD.minus(pause.elapsed()));
    }
    for (int count = 1; ; count++) {
      long keys = target.countKeys(options.databases());
      drain(pause);
      requireStopped(stopped, watch);
      requireAllCopied();
      requireMostCopied(keys);
      // The count reveals keys that a client added to Flotilla or deleted after the scan.
      // A problem can stand for one key in each merged database.
      long minKeys = persistentKeys() - follower.problems().count() * source.databases().size();
      if (keys >= minKeys && keys <= maxKeys) {
        return keys;
      }
      if (count == MAX_COUNTS) {
        throw new CliException(
            ExitCode.DIVERGED,
            "different-count",
            "Flotilla has "
                + keys
                + " keys, but the source has "
                + maxKeys
                + ". Make sure that no client writes to Flotilla.");
      }
      Pause.of(Pause.RETRY);
    }
  }

  private WriteWatch scanAll(Stopwatch pause, boolean othersWrite) throws IOException {
    FinalScan scan = new FinalScan(source, follower, othersWrite);
    scan.run(
        needsQuietPeriod(source, options) ? QUIET_PERIOD : Duration.ZERO, () -> requireTime(pause));
    requireStopped(source.masters(), scan);
    return scan;
  }

  private void requireTime(Stopwatch pause) {
    if (isPauseUnlimited()) {
      requireProgress();
    } else if (pause.exceeds(options.maxPause())) {
      throw timedOut();
    }
  }

  private long persistentKeys() {
    return options.databases().sum(source, ServerInfo::persistentKeys);
  }

  private void drain(Stopwatch pause) {
    boolean drained = false;
    while (!drained) {
      drained = tryDrain();
      requireTime(pause);
      if (follower.needsScan()) {
        throw failure(
            "source-changed",
            "The source failed over or its replication restarted during the cut-over.");
      }
    }
  }

  private boolean tryDrain() {
    try {
      return follower.drain();
    } catch (IOException e) {
      follower.recover(e);
      return false;
    }
  }

  private void requireStopped(List<ServerInfo> stopped, WriteWatch watch) throws IOException {
    Optional<String> writes = watch.writes();
    boolean holds = writes.isEmpty();
    for (ServerInfo master : stopped) {
      holds =
          holds
              && (options.writesStopped()
                  || WriteRefusal.isInForce(source.connection(master.address())));
    }
    if (!holds) {
      throw failure(
          "still-writing",
          "The source still accepted writes during the cut-over"
              + writes.map(what -> " (" + what + ")").orElse("")
              + ". Stop the clients that write"
              + (source.isRedis7()
                  ? "."
                  : ": before Redis 7.0, scripts can write although other writes are refused."));
    }
  }

  private void requireAllCopied() {
    options.databases().requireComplete(source);
    follower.problems().requireNoneUnreadable();
    if (!options.skipInvalid()) {
      follower.problems().requireNone(ExitCode.DIVERGED);
    }
  }

  /** A key can be missing because it has expired, and can have a problem although it was copied. */
  private void requireMostCopied(long copiedKeys) {
    long sourceKeys = options.databases().sum(source, ServerInfo::keys);
    Problems problems = follower.problems();
    problems.requireMostCopied(
        ExitCode.DIVERGED,
        Math.min(sourceKeys - copiedKeys, problems.keyCount() * source.databases().size()),
        sourceKeys);
  }

  private CliException timedOut() {
    return failure(
        "pause-too-long",
        "The last changes were not compared within --max-pause ("
            + Stopwatch.seconds(options.maxPause())
            + ").");
  }

  static CliException failure(String reason, String message) {
    return new CliException(
        ExitCode.PARTIALLY_APPLIED,
        reason,
        message + " Keep the clients at the source, and run the command again.");
  }
}
