package io.flotilla.node.transactions;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.shard.CompiledLibraries;
import io.flotilla.node.transactions.CoordinatorRuntime.Permits;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.CommandTable;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reserves the memory of a node's coordinated requests. Many may run with a small limit, and one at
 * a time with the node's whole budget for a reply. Requests wait for either in arrival order. One
 * that waits for a lock holds neither, but only what it needs meanwhile, as a waiter.
 *
 * <p>The small limit falls as the heap fills, so that as many requests run on a full heap, and none
 * of them waits for the pool.
 *
 * <p>Thread-safe.
 */
final class CoordinatorMemory {
  private static final long SMALL_BYTES = 1 << 20;

  private static final long MIN_SMALL_BYTES = 64 << 10;

  /** A small request's workspace may use as much again as its limit. */
  private static final int WORKSPACE_FACTOR = 2;

  private static final long HEAP_BYTES_PER_PERMIT = 16 << 20;
  private static final int MIN_PERMITS = 8;

  /** Also bounds the platform threads of scripts. */
  private static final int MAX_PERMITS = 256;

  private static final int MAX_IDLE_WORKSPACES = 8;

  /** Up to this size, the key lists of a waiting request count as part of its connection. */
  private static final long UNCOUNTED_BYTES = 4 << 10;

  private final CommandTable table;
  private final CoordinatorRuntime runtime;
  private final LongSupplier fullBytes;
  private final MemoryPool pool;
  private final int smallCount;
  private final Permits small;

  /** For small requests that have just got their locks, and must not queue behind new ones. */
  private final Permits afterWait;

  private final Permits full;

  /** One waiter at a time may exceed the limit of waiters, so that each can make progress. */
  private final AtomicBoolean hasOversizedWaiter = new AtomicBoolean();

  private final BlockingQueue<Workspace> idle = new ArrayBlockingQueue<>(MAX_IDLE_WORKSPACES);
  private final Reservation idleScripts;

  CoordinatorMemory(
      CommandTable table, CoordinatorRuntime runtime, LongSupplier fullBytes, HeapPlan heap) {
    this.table = table;
    this.runtime = runtime;
    this.fullBytes = fullBytes;
    this.pool = heap.pool();
    this.idleScripts = pool.open(MemoryUse.SCRIPTS);
    this.smallCount =
        Math.clamp(heap.heapBytes() / HEAP_BYTES_PER_PERMIT, MIN_PERMITS, MAX_PERMITS);
    this.small = runtime.newPermits(smallCount - smallCount / 8);
    this.afterWait = runtime.newPermits(smallCount / 8);
    this.full = runtime.newPermits(1);
  }

  Workspace takeWorkspace() {
    Workspace workspace = idle.poll();
    if (workspace == null) {
      workspace = new Workspace(table);
      workspace.compileLibrariesWith(CompiledLibraries::setOf);
    }
    idleScripts.add(-workspace.idleBytes());
    return workspace;
  }

  void release(Workspace workspace) {
    long bytes = workspace.idleBytes();
    idleScripts.add(bytes);
    if (idleScripts.bytes() > pool.limitBytes(MemoryUse.SCRIPTS) / 2 || !idle.offer(workspace)) {
      idleScripts.add(-bytes);
    }
  }

  /** The memory of one request, which starts without any. Used by one thread at a time. */
  final class Lease {
    private final Reservation kept = pool.open(MemoryUse.LOCK_WAITERS);
    private Reservation running = pool.open(MemoryUse.COORDINATION);
    private @Nullable Permits held;
    private long bytes = SMALL_BYTES;
    private boolean isOversized;
    private boolean hasWaited;

    /** The limit of its first attempt. What it has kept across a wait must still fit. */
    private long smallBytes;

    /** Replaces its memory with that of a small request; returns false after the timeout. */
    boolean acquireSmall(long timeoutNanos) throws InterruptedException {
      if (held != null && !isFull()) {
        return true;
      }
      if (!(hasWaited
          ? acquire(small, 0) || acquire(afterWait, timeoutNanos)
          : acquire(small, timeoutNanos))) {
        return false;
      }
      long shareBytes = pool.limitBytes(MemoryUse.COORDINATION) / smallCount / WORKSPACE_FACTOR;
      smallBytes = Math.clamp(shareBytes, Math.max(smallBytes, MIN_SMALL_BYTES), SMALL_BYTES);
      bytes = smallBytes;
      running = pool.open(MemoryUse.COORDINATION);
      running.add(WORKSPACE_FACTOR * bytes);
      return true;
    }

    /** Replaces its memory with the node's whole budget; returns false after the timeout. */
    boolean acquireFull(long timeoutNanos) throws InterruptedException {
      long startNanos = runtime.nanoTime();
      if (!isFull() && acquire(full, timeoutNanos)) {
        bytes = Math.max(SMALL_BYTES, Math.min(fullBytes.getAsLong(), pool.capacityBytes() / 2));
        running = pool.open(MemoryUse.LARGE_COORDINATION);
        Permits reserved = runtime.newPermits(0);
        running.await(bytes, reserved::release);
        if (!reserved.tryAcquire(timeoutNanos - (runtime.nanoTime() - startNanos))
            && running.cancel()) {
          releasePermit();
        }
      }
      return isFull();
    }

    private boolean acquire(Permits permits, long timeoutNanos) throws InterruptedException {
      releasePermit();
      held = permits.tryAcquire(timeoutNanos) ? permits : null;
      releaseKept();
      return held != null;
    }

    /**
     * Replaces its memory with this much for a wait; returns false if there is too little. A
     * request gets at most half of what is left, so that large ones leave room for small ones.
     */
    boolean keepForWaiting(long neededBytes) {
      long counted = neededBytes <= UNCOUNTED_BYTES ? 0 : neededBytes;
      boolean fits = counted == 0 || 2 * counted <= pool.remainingBytes(MemoryUse.LOCK_WAITERS);
      if (!fits && hasOversizedWaiter.getAndSet(true)) {
        return false;
      }
      release();
      kept.add(counted);
      isOversized = !fits;
      hasWaited = true;
      return true;
    }

    boolean isFull() {
      return full.equals(held);
    }

    long bytes() {
      return bytes;
    }

    void release() {
      hasWaited = false;
      releasePermit();
      releaseKept();
    }

    private void releaseKept() {
      kept.close();
      if (isOversized) {
        isOversized = false;
        hasOversizedWaiter.set(false);
      }
    }

    private void releasePermit() {
      if (held != null) {
        running.close();
        held.release();
        held = null;
        bytes = Math.max(smallBytes, MIN_SMALL_BYTES);
      }
    }
  }
}
