package io.flotilla.node.search;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.statemachine.command.CommandException;

/** Limits the rows, groups and cursors of all searches on a node. Thread-safe. */
final class ResultMemory {
  static final String EXCEEDED =
      "OOM The search needs more memory than this node has for results; use LIMIT or RETURN,"
          + " or a smaller K with KNN";

  private static final long MAX_BYTES = 1 << 30;

  /** A reservation grows in steps of at least this size, so that most rows share no counter. */
  private static final long STEP_BYTES = 4096;

  /** Larger reservations must leave an eighth of the limit to those of up to this size. */
  private static final long SMALL_BYTES = 256 << 10;

  private final MemoryPool pool;

  ResultMemory(MemoryPool pool) {
    this.pool = pool;
  }

  long limitBytes() {
    return Math.min(MAX_BYTES, pool.limitBytes(MemoryUse.SEARCH));
  }

  /** The memory of one request. Work that continues after it has closed fails. */
  final class Reservation implements AutoCloseable {
    private final io.flotilla.node.heap.Reservation held = pool.open(MemoryUse.SEARCH);
    private long neededBytes;
    private boolean closed;

    /** Adds bytes, or releases them if negative. Throws {@link CommandException} at the limit. */
    synchronized void add(long bytes) {
      if (closed || bytes > MAX_BYTES) {
        throw new CommandException(EXCEEDED);
      }
      long missing = neededBytes + bytes - held.bytes();
      if (missing > 0 || missing < -2 * STEP_BYTES) {
        long change = missing + STEP_BYTES;
        long spareBytes = held.bytes() + change > SMALL_BYTES ? limitBytes() / 8 : 0;
        held.add(change);
        if (change > 0
            && (spareBytes > pool.remainingBytes(MemoryUse.SEARCH) || held.bytes() > MAX_BYTES)) {
          held.add(-change);
          throw new CommandException(EXCEEDED);
        }
      }
      neededBytes += bytes;
    }

    synchronized long bytes() {
      return neededBytes;
    }

    @Override
    public synchronized void close() {
      closed = true;
      held.close();
    }
  }
}
