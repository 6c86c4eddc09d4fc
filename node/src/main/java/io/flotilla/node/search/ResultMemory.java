package io.flotilla.node.search;

import io.flotilla.statemachine.command.CommandException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** Limits the rows, groups and cursors of all searches on a node. Thread-safe. */
final class ResultMemory {
  static final String EXCEEDED =
      "OOM The search needs more memory than this node has for results; use LIMIT or RETURN,"
          + " or a smaller K with KNN";

  /** On a full heap, this fraction of the limit remains, so that small searches still work. */
  private static final int FULL_HEAP_DIVISOR = 8;

  /** A reservation grows in steps of at least this size, so that most rows share no counter. */
  private static final long STEP_BYTES = 4096;

  /** Larger reservations must leave an eighth of the limit to those of up to this size. */
  private static final long SMALL_BYTES = 256 << 10;

  private final long maxBytes;
  private final LongSupplier freeHeapBytes;
  private final AtomicLong usedBytes = new AtomicLong();

  ResultMemory(long maxBytes, LongSupplier freeHeapBytes) {
    this.maxBytes = maxBytes;
    this.freeHeapBytes = freeHeapBytes;
  }

  long limitBytes() {
    return Math.clamp(freeHeapBytes.getAsLong(), maxBytes / FULL_HEAP_DIVISOR, maxBytes);
  }

  /** The memory of one request. Work that continues after it has closed fails. */
  final class Reservation implements AutoCloseable {
    private long neededBytes;
    private long heldBytes;
    private boolean closed;

    /** Adds bytes, or releases them if negative. Throws {@link CommandException} at the limit. */
    synchronized void add(long bytes) {
      if (closed || bytes > maxBytes) {
        throw new CommandException(EXCEEDED);
      }
      long missing = neededBytes + bytes - heldBytes;
      if (missing > 0 || missing < -2 * STEP_BYTES) {
        long change = missing + STEP_BYTES;
        long limit = heldBytes + change > SMALL_BYTES ? limitBytes() / 8 * 7 : limitBytes();
        if (usedBytes.addAndGet(change) > limit && change > 0) {
          usedBytes.addAndGet(-change);
          throw new CommandException(EXCEEDED);
        }
        heldBytes += change;
      }
      neededBytes += bytes;
    }

    @Override
    public synchronized void close() {
      closed = true;
      usedBytes.addAndGet(-heldBytes);
      heldBytes = 0;
    }
  }
}
