package io.flotilla.node.backup;

import io.flotilla.proto.text.ProtocolMessage;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * Reserves heap for the large values that backups decode, which are second copies of stored ones.
 * Readers take turns, so a backup needs space for its largest value, not for one of each shard.
 *
 * <p>Thread-safe.
 */
final class BackupMemory {
  /** The size of a value that needs no reservation, and the unit of reservations. */
  static final int STEP_BYTES = 4 << 20;

  private static final long POLL_MILLIS = 250;

  private final LongPredicate heap;
  private final Semaphore turn = new Semaphore(1, true);

  /**
   * Creates the account.
   *
   * @param heap reserves bytes and returns whether they fit; a negative amount releases them
   */
  BackupMemory(LongPredicate heap) {
    this.heap = heap;
  }

  /** For a process that serves no clients. */
  static BackupMemory unlimited() {
    return new BackupMemory(bytes -> true);
  }

  /** The memory of one reader. Used by one thread. */
  final class Lease implements AutoCloseable {
    private boolean hasTurn;
    private long reservedBytes;
    private long keptBytes;
    private long valueBytes;

    /**
     * Sets the size of the current value, or throws {@link UncheckedIOException}.
     *
     * @param onWait runs regularly while another reader has its turn
     */
    void grow(long bytes, Runnable onWait) {
      valueBytes = bytes;
      long missing = keptBytes + bytes - STEP_BYTES - reservedBytes;
      if (missing <= 0) {
        return;
      }
      awaitTurn(onWait);
      long more = Math.max(missing, STEP_BYTES);
      if (!heap.test(more)) {
        throw new UncheckedIOException(
            new IOException(
                ProtocolMessage.NO_HEAP_FOR_COPY.text()
                    + ", which takes at least "
                    + ((keptBytes + bytes) >> 20)
                    + " MiB: raise -Xmx, delete keys, or use `flotilla archive export`"));
      }
      reservedBytes += more;
    }

    private void awaitTurn(Runnable onWait) {
      try {
        while (!hasTurn) {
          hasTurn = turn.tryAcquire(POLL_MILLIS, TimeUnit.MILLISECONDS);
          onWait.run();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new UncheckedIOException(new InterruptedIOException("interrupted"));
      }
    }

    /**
     * Ends the current value, which either stays in memory until the lease closes or is dropped.
     */
    void endValue(boolean kept) {
      keptBytes += kept ? valueBytes : 0;
      valueBytes = 0;
      if (keptBytes <= STEP_BYTES) {
        close();
      }
    }

    @Override
    public void close() {
      if (hasTurn) {
        boolean unused = heap.test(-reservedBytes);
        reservedBytes = 0;
        hasTurn = false;
        turn.release();
      }
    }
  }
}
