package io.flotilla.node.raft;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.raft.storage.PinnedSnapshot;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.proto.text.ProtocolMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when a replica takes a snapshot, and writes it without stalling the loop.
 *
 * <pre>
 *   on the loop               background writer                      Ratis's apply thread
 *   ───────────               ─────────────────                      ────────────────────
 *   due or requested
 *   capture at index i ─────▶ write, fsync, rename, fsync directory
 *   keeps applying            report ──────────────────────────────▶ takeSnapshot = i, purge the log up to i
 * </pre>
 *
 * <p>Each replica decides independently, by its {@link SnapshotPolicy}. Replay after a restart
 * counts too, so a long log is compacted once it has been replayed. A replica writes one snapshot
 * at a time. A failure is logged and retried once the log has grown by the same amount again; the
 * old snapshot and the log remain intact.
 *
 * <p>All fields are accessed on the loop only.
 */
final class SnapshotManager {
  private static final Logger log = LoggerFactory.getLogger(SnapshotManager.class);

  private final Replica replica;
  private final SnapshotPolicy policy;
  private final SnapshotSavings savings = new SnapshotSavings();
  private final LogThrottle lackOfSpace = new LogThrottle(Duration.ofMinutes(1));
  private final SnapshotFiles files;
  private final Reporter reporter;
  private final RaftCounters counters;

  /** The snapshot that is being written. */
  private @Nullable PendingSnapshot running;

  private boolean stopping;
  private boolean abandoned;
  private @Nullable ScheduledSnapshot pendingSchedule;
  private List<CompletableFuture<LogPosition>> waiting = new ArrayList<>();

  /** Services that the host provides to a replica. */
  interface Reporter {
    /** Reports to Ratis that the snapshot at this index is durable; may block. */
    void snapshotWritten(Replica replica, long index);

    /** Deletes files that a newer snapshot has made obsolete; does not block. */
    void deleteObsolete(Replica replica);

    /** Has the replica's files verified and repaired; does not block. */
    void suspectDamagedFiles(Replica replica);

    /** Takes a snapshot, or verifies the latest one if it is current; does not block. */
    CompletableFuture<LogPosition> takeVerified(Replica replica);

    /** The executor that writes snapshots; tasks may block. */
    Executor writer();

    /** Makes the replica step down; does not block. */
    void stepDown(Replica replica, String reason);
  }

  SnapshotManager(
      Replica replica,
      RaftSettings settings,
      SnapshotFiles files,
      Reporter reporter,
      RaftCounters counters) {
    this.replica = replica;
    this.policy = new SnapshotPolicy(settings, replica.self(), () -> replica.voters().current());
    this.files = files;
    this.reporter = reporter;
    this.counters = counters;
  }

  Reporter reporter() {
    return reporter;
  }

  SnapshotFiles files() {
    return files;
  }

  /** Records the size and apply time of an applied entry; on the loop. */
  void applied(long bytes, long nanos, long loadedBytes) {
    policy.applied(bytes, nanos, loadedBytes);
    savings.applied(bytes);
    policy.resized(replica.stateBytes());
    if (loadedBytes > 0) {
      counters.bytesLoaded.add(loadedBytes);
    }
    ScheduledSnapshot schedule = pendingSchedule;
    if (schedule != null) {
      if (schedule.isDue()) {
        pendingSchedule = null;
        start(schedule);
        return;
      }
      if (!schedule.isExpired(System.nanoTime())) {
        return;
      }
      failScheduled("timed out waiting for the scheduled entry");
    }
    startIfDue();
  }

  /** Starts a snapshot if the policy asks for one; on the loop. */
  void startIfDue() {
    if (running != null || stopping || pendingSchedule != null || !isDue()) {
      return;
    }
    if (replica.scheduler().isOnEventLoop()) {
      replica.post(this::startIfDue); // Capturing the state may take long.
    } else {
      start();
    }
  }

  /** Starts counting from a state that was loaded from a snapshot. */
  void restored() {
    savings.restored(replica.stateBytes());
    resetPolicy();
  }

  private void resetPolicy() {
    policy.reset();
    policy.resized(replica.stateBytes());
  }

  private boolean isDue() {
    return policy.isDue(files.latestBytes(), counters.snapshotsInProgress.sum() > 0)
        && !policy.awaitsReplay(replica.lastApplied().index(), replica.announcedCommitIndex());
  }

  /**
   * Called after another replica's snapshot has replaced the local state; on Ratis's apply thread.
   */
  void installed() {
    counters.snapshotsInstalled.increment();
    reporter.deleteObsolete(replica);
  }

  /**
   * Takes a snapshot now, or waits for the one in progress. Thread-safe.
   *
   * @return the position of a durable snapshot
   */
  CompletableFuture<LogPosition> request() {
    return onLoop(result -> {
      waiting.add(result);
      if (running == null) {
        start();
      }
    });
  }

  /**
   * Takes a snapshot if that frees disk space, and if it fits. Thread-safe.
   *
   * @return completes when it has ended, or with {@link LogPosition#NONE} if none is taken
   */
  CompletableFuture<LogPosition> requestIfSmaller(LongSupplier usableBytes) {
    return onLoop(result -> {
      boolean isIdle = running == null && !stopping && !replica.isClosing() && !isScheduled();
      if (isIdle && !replica.isPaused() && replica.canSnapshot() && freesSpace(usableBytes)) {
        waiting.add(result);
        start();
      } else {
        result.complete(LogPosition.NONE);
      }
    });
  }

  private boolean isScheduled() {
    return pendingSchedule != null && !pendingSchedule.isExpired(System.nanoTime());
  }

  private boolean freesSpace(LongSupplier usableBytes) {
    // A transfer keeps its snapshot and the log after it, so a new snapshot would only add a file.
    if (replica.hasSnapshotTransfers()
        || !savings.isWorthwhile(files.latestBytes(), replica.stateBytes())) {
      return false;
    }
    long neededBytes = savings.neededBytes(files.latestBytes(), replica.stateBytes());
    if (neededBytes <= usableBytes.getAsLong()) {
      return savings.tryAttempt(System.nanoTime());
    }
    if (lackOfSpace.isDue(System.nanoTime())) {
      log.warn(
          "a snapshot would free disk space, but needs more than it may use: group={}"
              + " neededBytes={} usableBytes={}. Delete more data, or enlarge the volume",
          replica.group(),
          neededBytes,
          usableBytes.getAsLong());
    }
    return false;
  }

  /** Runs the snapshot in progress at full speed, and lets no other become due. Thread-safe. */
  void hurry() {
    replica.post(this::hurryOnLoop);
  }

  private void hurryOnLoop() {
    stopping = true;
    if (running != null) {
      running.hurry();
    }
  }

  /**
   * Finishes the snapshot in progress, and takes a last one if the log is still long. Both run at
   * full speed. Thread-safe.
   */
  CompletableFuture<LogPosition> prepareStop() {
    return onLoop(this::prepareStop);
  }

  private void prepareStop(CompletableFuture<LogPosition> result) {
    hurryOnLoop();
    if (running != null && !replica.isClosing()) {
      CompletableFuture<LogPosition> earlier = new CompletableFuture<>();
      waiting.add(earlier);
      var unused = earlier.whenComplete((written, failure) -> prepareStop(result));
    } else if (!replica.isClosing() && !abandoned && policy.isDueBeforeStop(files.latestBytes())) {
      waiting.add(result);
      start();
    } else {
      result.complete(LogPosition.NONE);
    }
  }

  /** Ends the snapshot in progress, for which a stopping node has no time. Thread-safe. */
  void abandon() {
    replica.post(() -> {
      stopping = true;
      abandoned = true;
      if (running != null) {
        running.abandon();
      }
    });
  }

  private CompletableFuture<LogPosition> onLoop(Consumer<CompletableFuture<LogPosition>> task) {
    CompletableFuture<LogPosition> result = new CompletableFuture<>();
    if (!replica.post(() -> task.accept(result))) {
      result.completeExceptionally(new IOException("the group is closed"));
    }
    return result;
  }

  /**
   * Schedules a pinned snapshot at exactly the entry that makes it due. Thread-safe. Fails if a
   * snapshot is in progress, or if another is requested before that entry.
   */
  void schedule(ScheduledSnapshot requested) {
    boolean posted =
        replica.post(() -> {
          if (running != null || isScheduled()) {
            requested.fail(new IOException(ProtocolMessage.SNAPSHOT_IN_PROGRESS.text()));
          } else {
            pendingSchedule = requested;
            requested.scheduled().complete(null);
          }
        });
    if (!posted) {
      requested.fail(new IOException("the group is closed"));
    }
  }

  private void failScheduled(String reason) {
    ScheduledSnapshot schedule = pendingSchedule;
    pendingSchedule = null;
    if (schedule != null) {
      schedule.fail(new IOException(reason));
    }
  }

  private void start() {
    failScheduled("another snapshot was requested first");
    start(null);
  }

  private void start(@Nullable ScheduledSnapshot schedule) {
    LogPosition now = replica.lastApplied();
    if (now.index() < 0 && replica.isPaused()) {
      IOException unloaded = new IOException("the replica waits for memory to load its state");
      completeWaiters(null, unloaded);
      if (schedule != null) {
        schedule.fail(unloaded);
      }
      return;
    }
    if (now.index() < 0 || files.covers(now.index())) {
      completeWaiters(new LogPosition(now.term(), files.latestIndex()), null);
      if (schedule != null) {
        schedule.fail(new IOException("a snapshot already includes this entry"));
      }
      return;
    }
    if (!replica.canSnapshot()) { // a snapshot that is due because of the log size stays due
      IOException notNow = new IOException("no snapshot is possible at this entry; try again");
      completeWaiters(null, notNow);
      if (schedule != null) {
        schedule.fail(notNow);
      }
      return;
    }
    resetPolicy();
    savings.captured(replica.stateBytes());
    PendingSnapshot snapshot;
    try {
      snapshot = replica.beginSnapshot();
    } catch (Throwable t) {
      replica.haltNode(
          "the state machine threw while starting a snapshot at entry " + now.index(), t);
      return;
    }
    running = snapshot;
    if (stopping) {
      snapshot.hurry();
    }
    if (schedule != null) {
      schedule.started().complete(null);
    }
    try {
      reporter.writer().execute(() -> write(snapshot, schedule));
    } catch (RejectedExecutionException e) {
      snapshot.close();
      running = null;
      completeWaiters(null, new IOException("the node is stopping", e));
      if (schedule != null) {
        schedule.fail(e);
      }
    }
  }

  /** Pins the written snapshot for the scheduled request, unless that was canceled. */
  private void pin(ScheduledSnapshot schedule, LogPosition written) {
    try {
      PinnedSnapshot pinned = files.pin(written);
      if (!schedule.pinned().complete(pinned)) {
        pinned.close();
      }
    } catch (IOException e) {
      schedule.fail(e);
    }
  }

  private void write(PendingSnapshot snapshot, @Nullable ScheduledSnapshot schedule) {
    LogPosition written = null;
    Throwable failure = null;
    counters.snapshotsInProgress.increment();
    try {
      long startNanos = System.nanoTime();
      written = files.write(snapshot);
      if (written == null) {
        failure =
            new IOException("superseded by a snapshot from the leader, or the node is stopping");
      } else {
        counters.snapshotsTaken.increment();
        counters.lastSnapshotMillis = (System.nanoTime() - startNanos) / 1_000_000;
        counters.lastSnapshotFailed = false;
        if (schedule != null) {
          pin(schedule, written);
        }
        log.info(
            "wrote a snapshot: group={} index={} term={} bytes={} millis={}",
            replica.group(),
            written.index(),
            written.term(),
            files.latestBytes(),
            (System.nanoTime() - startNanos) / 1_000_000);
        reporter.snapshotWritten(replica, written.index());
      }
    } catch (IOException | RuntimeException e) {
      if (!replica.isClosing()) { // otherwise its directory may be gone
        counters.snapshotsFailed.increment();
        counters.lastSnapshotFailed = true;
        log.error(
            "cannot write a snapshot, retrying when the log has grown; the previous snapshot"
                + " and the log are intact: group={} position={}. Check the data directory's disk",
            replica.group(),
            snapshot.position(),
            e);
      }
      failure = e;
    } catch (Error e) {
      replica.haltNode("a fatal JVM error occurred while writing a snapshot", e);
      failure = e;
    } finally {
      counters.snapshotsInProgress.decrement();
      snapshot.close();
    }
    LogPosition position = written;
    Throwable cause = failure;
    if (schedule != null && cause != null) {
      schedule.fail(cause);
    }
    boolean posted =
        replica.post(() -> {
          running = null;
          if (cause == null) {
            savings.written();
          }
          completeWaiters(position, cause);
          if (cause == null && policy.hasShrunk()) {
            startIfDue();
          }
        });
    if (!posted) {
      running = null;
    }
  }

  private void completeWaiters(@Nullable LogPosition written, @Nullable Throwable failure) {
    List<CompletableFuture<LogPosition>> waiters = waiting;
    waiting = new ArrayList<>();
    for (CompletableFuture<LogPosition> each : waiters) {
      if (written != null && failure == null) {
        each.complete(written);
      } else {
        each.completeExceptionally(
            failure == null ? new IOException("no snapshot was written") : failure);
      }
    }
  }

  void close() {
    replica.post(() -> {
      completeWaiters(null, new IOException("the group is closing"));
      failScheduled("the group is closing");
    });
  }
}
