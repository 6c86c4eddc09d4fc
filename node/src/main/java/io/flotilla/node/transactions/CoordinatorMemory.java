package io.flotilla.node.transactions;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.transactions.CoordinatorRuntime.Permits;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.CommandTable;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the memory of a node's coordinated requests. Many may run with a small limit, and one at a
 * time with the node's whole budget for a reply. Requests wait for either in arrival order. One
 * that waits for a lock holds neither, but only what it needs meanwhile, from a separate account.
 *
 * <p>Thread-safe.
 */
final class CoordinatorMemory {
  static final long SMALL_BYTES = 1 << 20;

  /** A small request at its limit, with its workspace. */
  private static final long PERMIT_BYTES = 2 * SMALL_BYTES;

  private static final int MIN_PERMITS = 8;

  /** Also bounds the platform threads of scripts. */
  private static final int MAX_PERMITS = 256;

  private static final int MAX_IDLE_WORKSPACES = 8;

  /** Up to this size, the key lists of a waiting request count as part of its connection. */
  private static final long UNCOUNTED_BYTES = 4 << 10;

  private final CommandTable table;
  private final LongSupplier fullBytes;
  private final Permits small;

  /** For small requests that have just got their locks, and must not queue behind new ones. */
  private final Permits afterWait;

  private final Permits full;
  private final long maxWaitingBytes;
  private long waitingBytes;
  private boolean hasOversizedWaiter;
  private final BlockingQueue<Workspace> idle = new ArrayBlockingQueue<>(MAX_IDLE_WORKSPACES);

  /** Creates the limit, under which small requests together use an eighth of the heap. */
  CoordinatorMemory(
      CommandTable table, CoordinatorRuntime runtime, LongSupplier fullBytes, HeapPlan heap) {
    this.table = table;
    this.fullBytes = fullBytes;
    int permits =
        Math.clamp(
            heap.bytes(HeapShare.COORDINATED_REQUESTS) / PERMIT_BYTES, MIN_PERMITS, MAX_PERMITS);
    this.small = runtime.newPermits(permits - permits / 8);
    this.afterWait = runtime.newPermits(permits / 8);
    this.full = runtime.newPermits(1);
    this.maxWaitingBytes = heap.bytes(HeapShare.WAITING_KEYS);
  }

  /**
   * A request gets at most half of what is left, so that large ones leave room for small ones. One
   * at a time may be too large for that.
   */
  private synchronized boolean reserveForWaiting(long bytes) {
    if (isOversized(bytes)) {
      boolean isFree = !hasOversizedWaiter;
      hasOversizedWaiter = true;
      return isFree;
    }
    boolean fits = 2 * bytes <= maxWaitingBytes - waitingBytes;
    waitingBytes += fits ? bytes : 0;
    return fits;
  }

  private synchronized void releaseForWaiting(long bytes) {
    if (isOversized(bytes)) {
      hasOversizedWaiter = false;
    } else {
      waitingBytes -= bytes;
    }
  }

  private boolean isOversized(long bytes) {
    return bytes > maxWaitingBytes / 4;
  }

  Workspace takeWorkspace() {
    Workspace workspace = idle.poll();
    return workspace == null ? new Workspace(table) : workspace;
  }

  void release(Workspace workspace) {
    var unused = idle.offer(workspace);
  }

  /** The memory of one request, which starts without any. Used by one thread at a time. */
  final class Lease {
    private @Nullable Permits held;
    private long bytes = SMALL_BYTES;
    private long keptBytes;
    private boolean hasWaited;

    /** Replaces its memory with that of a small request; returns false after the timeout. */
    boolean acquireSmall(long timeoutNanos) throws InterruptedException {
      if (held != null && !isFull()) {
        return true;
      }
      return hasWaited
          ? acquire(small, 0) || acquire(afterWait, timeoutNanos)
          : acquire(small, timeoutNanos);
    }

    /** Replaces its memory with the node's whole budget; returns false after the timeout. */
    boolean acquireFull(long timeoutNanos) throws InterruptedException {
      if (!isFull() && acquire(full, timeoutNanos)) {
        bytes = Math.max(SMALL_BYTES, fullBytes.getAsLong());
      }
      return isFull();
    }

    private boolean acquire(Permits permits, long timeoutNanos) throws InterruptedException {
      releasePermit();
      held = permits.tryAcquire(timeoutNanos) ? permits : null;
      releaseKept();
      return held != null;
    }

    /** Replaces its memory with this much for a wait; returns false if there is too little. */
    boolean keepForWaiting(long neededBytes) {
      long counted = neededBytes <= UNCOUNTED_BYTES ? 0 : neededBytes;
      if (!reserveForWaiting(counted)) {
        return false;
      }
      release();
      keptBytes = counted;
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
      if (keptBytes > 0) {
        releaseForWaiting(keptBytes);
        keptBytes = 0;
      }
    }

    private void releasePermit() {
      if (held != null) {
        held.release();
        held = null;
        bytes = SMALL_BYTES;
      }
    }
  }
}
