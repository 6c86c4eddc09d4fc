package io.flotilla.node.raft;

import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.proposal.ReplicatedMachine.SnapshotCut;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * When a replica takes snapshots, and how one comes about without a stall.
 *
 * <pre>
 *   on the loop            background writer                      Ratis' apply thread
 *   ───────────            ─────────────────                      ───────────────────
 *   enough log, or asked
 *   cut at index i ──────▶ write, fsync, rename, fsync folder
 *   goes on applying       report ──────────────────────────────▶ takeSnapshot = i, purge the log up to i
 * </pre>
 *
 * <p>Every replica decides for itself, by what it has applied since its last snapshot; replaying a
 * log after a restart counts too, so that a long log is cut soon. One snapshot at a time per
 * replica. A failure is logged and tried again when as much log has come once more: the old
 * snapshot and the log are still whole.
 *
 * <p>All fields are touched on the loop only.
 */
final class Snapshots {
  private static final Logger log = LoggerFactory.getLogger(Snapshots.class);

  /**
   * The time spent applying entries after which a snapshot is due. A tiny entry can run a script
   * for seconds, so neither the number nor the size of entries bounds the time of a replay.
   */
  private static final long MAX_REPLAY_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** A large shard waits longer, 100 s per GB of its last snapshot: writing one costs time too. */
  private static final long REPLAY_NANOS_PER_SNAPSHOT_BYTE = 100;

  private final Replica replica;
  private final RaftSettings settings;
  private final SnapshotFiles files;
  private final Reporter reporter;
  private final RaftCounters counters;

  private long entriesSince;
  private long bytesSince;
  private long applyNanosSince;
  private boolean running;
  private @Nullable SnapshotAppointment appointment;
  private List<CompletableFuture<LogPosition>> waiting = new ArrayList<>();

  /** What a replica asks of the host around it. */
  interface Reporter {
    /** Tells Ratis that a snapshot of this index is durable; may block. */
    void snapshotWritten(Replica replica, long index);

    /** Removes files that a newer snapshot has made superfluous; does not block. */
    void removeSpent(Replica replica);

    /** Where snapshots are written: blocking allowed. */
    Executor writer();

    /** Makes the replica step down; does not block. */
    void stepDown(Replica replica, String reason);
  }

  Snapshots(
      Replica replica,
      RaftSettings settings,
      SnapshotFiles files,
      Reporter reporter,
      RaftCounters counters) {
    this.replica = replica;
    this.settings = settings;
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

  /** The machine has applied an entry of so many bytes in so much time; on the loop. */
  void applied(long bytes, long nanos) {
    entriesSince++;
    bytesSince += bytes;
    applyNanosSince += nanos;
    SnapshotAppointment appointed = appointment;
    if (appointed != null) {
      if (appointed.isDue()) {
        appointment = null;
        begin(appointed);
        return;
      }
      if (!appointed.isOver(System.nanoTime())) {
        return;
      }
      missed("the entry did not come in time");
    }
    if (!running && isDue()) {
      begin();
    }
  }

  private boolean isDue() {
    long lastBytes = files.latestBytes();
    long maxNanos = Math.max(MAX_REPLAY_NANOS, REPLAY_NANOS_PER_SNAPSHOT_BYTE * lastBytes);
    return entriesSince >= settings.snapshotEntries()
        || bytesSince >= Math.max(settings.snapshotLogBytes(), lastBytes)
        || applyNanosSince >= maxNanos;
  }

  private void resetCounts() {
    entriesSince = 0;
    bytesSince = 0;
    applyNanosSince = 0;
  }

  /** A snapshot of another replica has taken the place of our state; on Ratis' apply thread. */
  void installed() {
    counters.snapshotsInstalled.increment();
    reporter.removeSpent(replica);
    replica.post(this::resetCounts);
  }

  /**
   * Takes a snapshot now, or waits for the one under way; any thread.
   *
   * @return the position of a durable snapshot
   */
  CompletableFuture<LogPosition> request() {
    CompletableFuture<LogPosition> result = new CompletableFuture<>();
    boolean posted =
        replica.post(() -> {
          waiting.add(result);
          if (!running) {
            begin();
          }
        });
    if (!posted) {
      result.completeExceptionally(new IOException("the group is closed"));
    }
    return result;
  }

  /**
   * Appoints a snapshot that begins at exactly the entry that makes it due, and is kept; any
   * thread. It fails where one is under way, or another is asked for before the entry comes.
   */
  void appoint(SnapshotAppointment wanted) {
    boolean posted =
        replica.post(() -> {
          SnapshotAppointment earlier = appointment;
          if (running || (earlier != null && !earlier.isOver(System.nanoTime()))) {
            wanted.fail(new IOException("another snapshot is under way"));
          } else {
            appointment = wanted;
            wanted.made().complete(null);
          }
        });
    if (!posted) {
      wanted.fail(new IOException("the group is closed"));
    }
  }

  private void missed(String why) {
    SnapshotAppointment appointed = appointment;
    appointment = null;
    if (appointed != null) {
      appointed.fail(new IOException(why));
    }
  }

  private void begin() {
    missed("another snapshot was asked for first");
    begin(null);
  }

  private void begin(@Nullable SnapshotAppointment appointed) {
    LogPosition now = replica.lastApplied();
    if (now.index() < 0 || now.index() <= files.latestIndex()) {
      answer(new LogPosition(now.term(), files.latestIndex()), null);
      if (appointed != null) {
        appointed.fail(new IOException("a snapshot has this entry already"));
      }
      return;
    }
    if (!replica.canSnapshot()) { // a snapshot that is due by the log's size stays due
      IOException notNow = new IOException("no snapshot is possible at this entry; try again");
      answer(null, notNow);
      if (appointed != null) {
        appointed.fail(notNow);
      }
      return;
    }
    resetCounts();
    SnapshotCut cut;
    try {
      cut = replica.beginSnapshot();
    } catch (Throwable t) {
      replica.stopFor("its machine threw when a snapshot began at entry " + now.index(), t);
      return;
    }
    running = true;
    if (appointed != null) {
      appointed.begun().complete(null);
    }
    try {
      reporter.writer().execute(() -> write(cut, appointed));
    } catch (RejectedExecutionException e) {
      cut.close();
      running = false;
      answer(null, new IOException("the node is stopping", e));
      if (appointed != null) {
        appointed.fail(e);
      }
    }
  }

  /** Keeps what was written for whoever had an appointment, if that one still wants it. */
  private void keep(SnapshotAppointment appointed, LogPosition written) {
    try {
      KeptSnapshot kept = files.keep(written);
      if (!appointed.kept().complete(kept)) {
        kept.close();
      }
    } catch (IOException e) {
      appointed.fail(e);
    }
  }

  private void write(SnapshotCut cut, @Nullable SnapshotAppointment appointed) {
    LogPosition written = null;
    Throwable failure = null;
    counters.snapshotsUnderWay.increment();
    try {
      long began = System.nanoTime();
      written = files.write(cut);
      if (written == null) {
        failure = new IOException("overtaken by a snapshot from the leader");
      } else {
        counters.snapshotsTaken.increment();
        counters.lastSnapshotMillis = (System.nanoTime() - began) / 1_000_000;
        counters.lastSnapshotFailed = false;
        if (appointed != null) {
          keep(appointed, written);
        }
        log.info(
            "group {}: snapshot at entry {} of term {}, {} bytes in {} ms",
            replica.group(),
            written.index(),
            written.term(),
            files.latestBytes(),
            (System.nanoTime() - began) / 1_000_000);
        reporter.snapshotWritten(replica, written.index());
      }
    } catch (IOException | RuntimeException e) {
      if (!replica.isClosing()) { // else its folder may be gone
        counters.snapshotsFailed.increment();
        counters.lastSnapshotFailed = true;
        log.error(
            "group {}: no snapshot could be written at {}", replica.group(), cut.position(), e);
      }
      failure = e;
    } catch (Error e) {
      replica.stopFor("writing a snapshot threw", e);
      failure = e;
    } finally {
      counters.snapshotsUnderWay.decrement();
      cut.close();
    }
    LogPosition position = written;
    Throwable why = failure;
    if (appointed != null && why != null) {
      appointed.fail(why);
    }
    boolean posted =
        replica.post(() -> {
          running = false;
          answer(position, why);
        });
    if (!posted) {
      running = false;
    }
  }

  private void answer(@Nullable LogPosition written, @Nullable Throwable failure) {
    List<CompletableFuture<LogPosition>> asked = waiting;
    waiting = new ArrayList<>();
    for (CompletableFuture<LogPosition> each : asked) {
      if (written != null && failure == null) {
        each.complete(written);
      } else {
        each.completeExceptionally(failure == null ? new IOException("no snapshot") : failure);
      }
    }
  }

  void close() {
    replica.post(() -> {
      answer(null, new IOException("the group is closing"));
      missed("the group is closing");
    });
  }
}
