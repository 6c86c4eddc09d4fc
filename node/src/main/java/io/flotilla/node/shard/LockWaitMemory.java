package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.text.ProtocolMessage;
import java.util.concurrent.TimeUnit;

/**
 * Bounds the part of a node's request memory that stays with requests which wait for locks, so that
 * the rest is available to requests for other keys. A wait counts once it has lasted {@link
 * #UNCOUNTED_NANOS}, and ends then if it does not fit.
 *
 * <p>Small waiters have a limit of their own, so that large ones for another key cannot displace
 * them. A waiter above the limit fits only alone.
 *
 * <p>Thread-safe.
 */
final class LockWaitMemory {
  static final Failure FULL = new Failure.Overloaded(ProtocolMessage.LOCK_WAITERS_FULL.text());

  /** Far above the time for which a transaction normally holds its locks. */
  static final long UNCOUNTED_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final long MAX_SMALL_BYTES = 4 << 10;

  // Together they stay below the half that a leader has for small forwarded runs.
  private static final int SMALL_FRACTION = 8;
  private static final int LARGE_FRACTION = 4;

  private final MemoryPool pool;
  private final Reservation small;
  private final Reservation large;
  private long maxRequestBytes = Long.MAX_VALUE;

  LockWaitMemory(MemoryPool pool) {
    this.pool = pool;
    this.small = pool.open(MemoryUse.LOCK_WAITERS);
    this.large = pool.open(MemoryUse.LOCK_WAITERS);
  }

  /** Sets the node's memory for all requests. */
  synchronized void limit(long bytes) {
    maxRequestBytes = bytes;
  }

  private synchronized boolean replace(long oldBytes, long newBytes) {
    add(oldBytes, -1);
    long requestBytes = Math.min(maxRequestBytes, 2 * pool.limitBytes(MemoryUse.FORWARDED));
    boolean fits =
        newBytes <= MAX_SMALL_BYTES
            ? small.bytes() + newBytes <= requestBytes / SMALL_FRACTION
            : large.bytes() == 0 || large.bytes() + newBytes <= requestBytes / LARGE_FRACTION;
    if (fits) {
      add(newBytes, 1);
    }
    return fits;
  }

  private synchronized void add(long bytes, int sign) {
    (bytes <= MAX_SMALL_BYTES ? small : large).add(sign * bytes);
  }

  /** The memory of one connection's waiting requests. Used by one thread at a time. */
  final class Holder {
    private long bytes;

    /** Counts the requests if their wait has lasted long enough; returns false if it must end. */
    boolean update(Iterable<Request> requests, long waitedNanos) {
      if (waitedNanos < UNCOUNTED_NANOS) {
        return true;
      }
      long needed = 0;
      for (Request request : requests) {
        needed += request.retainedBytes();
      }
      boolean fits = needed == bytes || replace(bytes, needed);
      bytes = fits ? needed : 0;
      return fits;
    }

    void release() {
      if (bytes > 0) {
        add(bytes, -1);
        bytes = 0;
      }
    }
  }
}
