package io.flotilla.node.shard;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.consensus.SnapshotSupersededException;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.statemachine.apply.ShardSnapshot;
import io.flotilla.statemachine.apply.ShardStateMachine;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Streams a shard's snapshot from the loop that walks the keys to the thread that writes them.
 *
 * <p>The writer sets the pace: it requests one step from the loop, writes the resulting chunks, and
 * requests the next, so a slow disk slows only the walk. Chunks that concurrent writes produce
 * arrive unrequested and wait in a {@link SpillingChunkQueue}. Steps are short ({@link
 * #STEP_BYTES}), so a command waits behind one for a fraction of a millisecond.
 */
final class ShardSnapshotStream implements PendingSnapshot {
  /** Bytes encoded per step: about 100 µs on the loop. */
  static final int STEP_BYTES = 64 * 1024;

  /** Bytes encoded per step on a loop whose other tasks take milliseconds. */
  private static final int MAX_STEP_BYTES = 8 * STEP_BYTES;

  /**
   * Between steps the writer sleeps for this multiple of the step's duration, measured from posting
   * to completion. A walk thus uses at most a quarter of the loop, and less under contention.
   */
  private static final int PAUSE_FACTOR = 3;

  /**
   * Minimum pause per byte written. Caps the rate at 62 MB/s, a fraction of a disk's throughput, so
   * that the log's fsyncs do not wait behind a snapshot's.
   */
  private static final long PAUSE_NANOS_PER_BYTE = 16;

  /** A longer pause is made up for by a larger step. */
  private static final long STEP_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** Maximum pause, so that a busy shard's snapshot also finishes. */
  private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** How often the writer checks whether the replica has closed. */
  private static final long POLL_MILLIS = 100;

  private enum StepResult {
    MORE,
    COMPLETE,
    /** A restore has aborted the snapshot. */
    SUPERSEDED
  }

  private final ShardLoop loop;
  private final ShardStateMachine machine;
  private final LinkedBlockingQueue<StepResult> results = new LinkedBlockingQueue<>();
  private final SpillingChunkQueue chunks;
  private final ShardSnapshot snapshot;
  private final LogPosition position;
  private final Reservation commandChunks;
  private final DurationHistogram stepDurations;
  private volatile boolean closed;
  private volatile boolean hurried;
  private volatile boolean abandoned;

  /** Starts the snapshot. Called on the shard loop. */
  ShardSnapshotStream(ShardLoop loop, ShardStateMachine machine, LocalShards node) {
    this.loop = loop;
    this.machine = machine;
    this.stepDurations = node.counters().snapshotSteps();
    this.chunks = node.newChunkQueue();
    this.snapshot = machine.beginSnapshot(chunks::add);
    this.position = new LogPosition(snapshot.term(), snapshot.index());
    this.commandChunks = node.heap().pool().open(MemoryUse.SNAPSHOTS);
    reserveCommandChunks();
  }

  private synchronized void reserveCommandChunks() {
    commandChunks.set(closed ? 0 : snapshot.heldChunkBytes());
  }

  @Override
  public LogPosition position() {
    return position;
  }

  @Override
  public void hurry() {
    hurried = true;
  }

  @Override
  public void abandon() {
    abandoned = true;
  }

  private long postStep() {
    long posted = System.nanoTime();
    loop.execute(() -> step(hurried ? MAX_STEP_BYTES : stepBytes(System.nanoTime() - posted)));
    return posted;
  }

  /**
   * A step that waited for a busy loop is followed by a longer pause, and makes up for it. The log
   * would otherwise grow faster than the snapshot.
   */
  private static int stepBytes(long waitedNanos) {
    return Math.clamp(
        STEP_BYTES * pauseNanos(waitedNanos, 0) / STEP_PAUSE_NANOS, STEP_BYTES, MAX_STEP_BYTES);
  }

  private void step(int bytes) {
    if (closed) {
      return;
    }
    long startNanos = System.nanoTime();
    boolean hasMore = snapshot.step(bytes);
    stepDurations.record(System.nanoTime() - startNanos);
    reserveCommandChunks();
    if (hasMore) {
      results.add(StepResult.MORE);
    } else {
      results.add(snapshot.isComplete() ? StepResult.COMPLETE : StepResult.SUPERSEDED);
    }
  }

  @Override
  public void writeTo(OutputStream out) throws IOException {
    try {
      long posted = postStep();
      while (true) {
        StepResult result = pollResult();
        boolean overlaps = hurried && result == StepResult.MORE;
        if (overlaps) {
          posted = postStep();
        }
        long written = 0;
        for (byte[] chunk = chunks.poll(); chunk != null; chunk = chunks.poll()) {
          out.write(chunk);
          written += chunk.length;
        }
        if (result == StepResult.COMPLETE) {
          return;
        }
        if (result == StepResult.SUPERSEDED || abandoned) {
          throw new SnapshotSupersededException();
        }
        if (result == StepResult.MORE && !overlaps) {
          LockSupport.parkNanos(pauseNanos(System.nanoTime() - posted, written));
          posted = postStep();
        }
      }
    } catch (RejectedExecutionException e) {
      throw new IOException("the shard's replica has closed", e);
    }
  }

  private static long pauseNanos(long stepNanos, long writtenBytes) {
    return Math.min(
        MAX_PAUSE_NANOS, Math.max(PAUSE_FACTOR * stepNanos, PAUSE_NANOS_PER_BYTE * writtenBytes));
  }

  private @Nullable StepResult pollResult() throws IOException {
    try {
      return results.poll(POLL_MILLIS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while writing a snapshot", e);
    }
  }

  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    reserveCommandChunks();
    chunks.close();
    try {
      loop.execute(machine::cancelSnapshot);
    } catch (RejectedExecutionException e) {
      // The loop has stopped, and the state machine with it.
      return;
    }
  }
}
