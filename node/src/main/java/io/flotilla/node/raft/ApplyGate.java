package io.flotilla.node.raft;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.UnloadableState;
import io.flotilla.node.raft.ReplayTurns.Step;
import io.flotilla.node.raft.storage.SnapshotFiles;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pauses a replica's state machine while {@link ReplayTurns} has no memory for it, and keeps its
 * state on disk if another replica needs that memory. Raft continues meanwhile: the replica stores
 * entries and votes, so commits and elections never wait for memory.
 *
 * <pre>
 *   applying ◀──▶ waiting for an entry's memory
 *      │  ▲          │
 *      ▼  │ failed   ▼
 *   unloading: writes a snapshot ──▶ on disk ──loaded──▶ applying
 *                                       ▲
 *          a snapshot that does not fit ┘
 * </pre>
 *
 * <p>Invariant: a state is dropped only if a durable snapshot has its exact position. No entry is
 * therefore applied twice, and Ratis does not notice the drop.
 *
 * <p>Confined to the replica's loop, except for the getters and {@link #unload}.
 */
final class ApplyGate implements ReplayTurns.Member {
  private static final Logger log = LoggerFactory.getLogger(ApplyGate.class);

  private static final Duration POLL = Duration.ofMillis(20);

  /** After a pause of this length, the replica is not read. */
  private static final Duration LONG_PAUSE = Duration.ofSeconds(5);

  /** The range of the delay after a snapshot was read in vain. */
  private static final Duration MIN_LOAD_DELAY = Duration.ofSeconds(1);

  private static final Duration MAX_LOAD_DELAY = Duration.ofMinutes(5);

  /** The heap is checked whenever this much of a snapshot has been read. */
  private static final int CHECK_BYTES = 256 << 10;

  /** A shorter part of a snapshot says little about the heap that the rest takes. */
  private static final int MIN_SAMPLE_BYTES = 8 << 20;

  /** The heap for each byte of such a snapshot, which covers padding and most short keys. */
  private static final int ASSUMED_EXPANSION = 2;

  /** A committed entry; {@code data} is null if it needs no memory. */
  private record Held(@Nullable ByteBuffer data, Runnable apply) {}

  private final Replica replica;
  private final UnloadableState state;
  private final ReplayTurns.Ticket ticket;

  /** Bounded by Ratis's queue for the loop, because Ratis passes no entries during a pause. */
  private final Queue<Held> held = new ArrayDeque<>();

  private volatile boolean paused;
  private volatile long pausedNanos;
  private volatile boolean unloading;

  /** The position of the snapshot that has the state; null while the state is in memory. */
  private volatile @Nullable LogPosition onDisk;

  private boolean polling;
  private boolean reportedLack;
  private long loadNanos = System.nanoTime();
  private long loadDelayNanos = MIN_LOAD_DELAY.toNanos();

  ApplyGate(Replica replica, UnloadableState state, ReplayTurns turns) {
    this.replica = replica;
    this.state = state;
    this.ticket = turns.join(this);
  }

  boolean isPaused() {
    return paused;
  }

  boolean isPausedForLong() {
    return paused && (onDisk != null || System.nanoTime() - pausedNanos > LONG_PAUSE.toNanos());
  }

  /** See {@link ReplayTurns.Ticket#lacksMemory}. */
  boolean lacksMemory() {
    return ticket.lacksMemory();
  }

  /**
   * Applies an entry now, or after those that wait.
   *
   * @param data null if the entry needs no memory, or if this leader has planned for it
   */
  void apply(@Nullable ByteBuffer data, Runnable apply) {
    if (paused || !tryApply(data, apply)) {
      held.add(new Held(data, apply));
      pause();
    }
  }

  private boolean tryApply(@Nullable ByteBuffer data, Runnable apply) {
    if (data == null) {
      apply.run();
      return true;
    }
    if (!ticket.tryBegin(Step.APPLY, state.maxApplyBytes(data))) {
      return false;
    }
    apply.run();
    ticket.end();
    return true;
  }

  private void pause() {
    if (!paused) {
      pausedNanos = System.nanoTime();
      paused = true;
    }
    if (!polling) {
      polling = true;
      CompletableFuture.delayedExecutor(POLL.toNanos(), TimeUnit.NANOSECONDS, replica::post)
          .execute(this::poll);
    }
  }

  private void poll() {
    polling = false;
    if (replica.isClosing()) {
      return;
    }
    boolean isCurrent = !unloading && reload() && applyHeld();
    reportLack();
    if (isCurrent) {
      paused = false;
      replica.resumed();
      return;
    }
    pause();
  }

  private boolean applyHeld() {
    for (Held next = held.peek(); next != null; next = held.peek()) {
      if (replica.isHalted() || !tryApply(next.data(), next.apply())) {
        return false;
      }
      held.remove();
    }
    return true;
  }

  private void reportLack() {
    if (ticket.lacksMemory() && !reportedLack) {
      log.error(
          "the heap is too small for this node's replicas, so one stores its log without applying"
              + " it: group={} index={}. Raise -Xmx to about {}m; see"
              + " docs/troubleshooting.md#the-heap-is-too-small",
          replica.group(),
          appliedIndex(),
          ticket.neededHeapBytes() >> 20);
    }
    reportedLack = ticket.lacksMemory();
  }

  // ------------------------------------------------------------------------------ loading

  /** Replaces the state with a snapshot from Ratis, or leaves it on disk if it does not fit. */
  void restore(LogPosition position, InputStream snapshot) throws IOException {
    held.clear(); // Ratis continues after the snapshot.
    load(position, snapshot, Step.LOAD_AT_ONCE);
  }

  /** Returns whether the state is in memory, after trying to load it if it is not. */
  private boolean reload() {
    LogPosition position = onDisk;
    if (position == null || System.nanoTime() - loadNanos < 0) {
      return position == null;
    }
    try (InputStream snapshot = replica.snapshots().files().open(position)) {
      if (ticket.tryBegin(Step.LOAD, SnapshotFiles.unreadBytes(snapshot))) {
        load(position, snapshot, Step.LOAD);
      }
    } catch (IOException | RuntimeException e) {
      if (!replica.snapshots().files().isSuperseded(position)) {
        replica.haltNode("the snapshot at entry " + position.index() + " cannot be loaded", e);
      }
    }
    return onDisk == null;
  }

  private void load(LogPosition position, InputStream snapshot, Step step) throws IOException {
    long fileBytes = SnapshotFiles.unreadBytes(snapshot);
    try {
      replica.restoreNow(position, new CheckedStream(snapshot, step));
      onDisk = null;
      loadDelayNanos = MIN_LOAD_DELAY.toNanos();
      ticket.loaded();
    } catch (HeapFullException e) {
      log.info(
          "a snapshot does not fit beside the other replicas, loading it later: group={} index={}",
          replica.group(),
          position.index());
      ticket.expect(loadedBytes(fileBytes, fileBytes - SnapshotFiles.unreadBytes(snapshot)));
      drop(position, fileBytes);
      loadNanos = System.nanoTime() + loadDelayNanos;
      loadDelayNanos = Math.min(2 * loadDelayNanos, MAX_LOAD_DELAY.toNanos());
    } finally {
      ticket.end();
    }
  }

  /** Estimates the heap of a whole snapshot from the part that a failed load has read. */
  private long loadedBytes(long fileBytes, long readBytes) {
    long restoredBytes = state.restoredBytes();
    // Less than was read means that large values had not reached the keyspace yet.
    return readBytes < MIN_SAMPLE_BYTES || restoredBytes < readBytes
        ? ASSUMED_EXPANSION * fileBytes
        : (long) ((double) restoredBytes * fileBytes / readBytes);
  }

  private static final class HeapFullException extends IOException {
    private static final long serialVersionUID = 1;
  }

  /** Reads a snapshot only while the heap has room for the rest of it. */
  private final class CheckedStream extends FilterInputStream {
    private final Step step;
    private long uncheckedBytes = CHECK_BYTES;

    CheckedStream(InputStream snapshot, Step step) {
      super(snapshot);
      this.step = step;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
      if (uncheckedBytes >= CHECK_BYTES) {
        uncheckedBytes = 0;
        while (!ticket.tryBegin(step, SnapshotFiles.unreadBytes(in))) {
          if (ticket.shouldAbort(step) || replica.isClosing()) {
            throw new HeapFullException();
          }
          LockSupport.parkNanos(POLL.toNanos());
        }
      }
      int count = in.read(into, offset, length);
      uncheckedBytes += count;
      return count;
    }
  }

  // ------------------------------------------------------------------------------ unloading

  @Override
  public void unload() {
    unloading = true;
    if (!replica.post(this::writeSnapshot)) {
      unloading = false;
    }
  }

  private void writeSnapshot() {
    pause();
    var unused =
        replica
            .snapshots()
            .reporter()
            .takeVerified(replica)
            .whenComplete((written, failure) -> replica.post(() -> snapshotEnded(written)));
  }

  private void snapshotEnded(@Nullable LogPosition written) {
    LogPosition position = replica.lastApplied();
    if (written != null && written.index() < position.index()) {
      writeSnapshot(); // That one was already in progress.
      return;
    }
    if (written != null && written.index() == position.index()) {
      log.info(
          "unloading a replica so that another can catch up: group={} index={} bytes={}",
          replica.group(),
          position.index(),
          state.bytes());
      ticket.expect(state.bytes());
      drop(position, state.bytes());
    }
    unloading = false;
  }

  private void drop(LogPosition position, long neededBytes) {
    onDisk = position;
    pause();
    replica.dropped(position);
    state.unload(neededBytes);
  }

  @Override
  public boolean isUnloading() {
    return unloading;
  }

  @Override
  public boolean isLeader() {
    return replica.isLeader();
  }

  @Override
  public long bytes() {
    return state.bytes();
  }

  @Override
  public long appliedIndex() {
    return replica.statePosition().index();
  }

  @Override
  public long committedIndex() {
    return replica.announcedCommitIndex();
  }

  void close() {
    ticket.leave();
  }
}
