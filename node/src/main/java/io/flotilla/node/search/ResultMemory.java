package io.flotilla.node.search;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;

/** Limits the rows, groups and cursors of all searches on a node. Thread-safe. */
final class ResultMemory {
  static final String EXCEEDED =
      "OOM The search needs more memory than this node has for results; use LIMIT or RETURN,"
          + " or a smaller K with KNN";

  /** Makes the client's node repeat the search. Its client gets it only at the deadline. */
  static final Reply.Error BUSY =
      Reply.error("OOM The search timed out while other searches and cursors held its memory");

  private static final long MAX_BYTES = 1 << 30;

  /** A reservation grows in steps of at least this size, so that most rows share no counter. */
  private static final long STEP_BYTES = 4096;

  /** Larger reservations must leave an eighth of the limit to those of up to this size. */
  private static final long SMALL_BYTES = 256 << 10;

  private final MemoryPool pool;

  /** Held by the one search that is being repeated. */
  private final Semaphore turn = new Semaphore(1, /* fair= */ true);

  /** Whether that search has failed again, so that new ones must not take its memory. */
  private volatile boolean isTurnDelayed;

  ResultMemory(MemoryPool pool) {
    this.pool = pool;
  }

  long limitBytes() {
    return Math.min(MAX_BYTES, pool.limitBytes(MemoryUse.SEARCH));
  }

  /** The limit once the replies in progress, such as those of other searches, have been sent. */
  private long eventualLimitBytes() {
    return pool.limitBytes(MemoryUse.SEARCH) + pool.reservedBytes(MemoryUse.REPLIES) / 2;
  }

  /**
   * Runs a search on the client's node. If other searches hold the memory that it needs on any
   * node, it releases its own and starts again, in turn with others. A search that waited while it
   * held memory could wait for one on another node that does the same.
   *
   * @param deadlineNanos may change during the first attempt
   */
  <T> T run(LongSupplier deadlineNanos, Function<Reservation, T> search) {
    List<T> result = new ArrayList<>();
    if (attempt(search, /* isNew= */ true, result)) {
      return result.getFirst();
    }
    try {
      if (turn.tryAcquire(deadlineNanos.getAsLong() - System.nanoTime(), TimeUnit.NANOSECONDS)) {
        try {
          long leftNanos = deadlineNanos.getAsLong() - System.nanoTime();
          var unused =
              new RetryBudget(Duration.ofNanos(leftNanos))
                  .retryUntil(() -> {
                    isTurnDelayed = !attempt(search, /* isNew= */ false, result);
                    return !isTurnDelayed;
                  });
        } finally {
          isTurnDelayed = false;
          turn.release();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (result.isEmpty()) {
      throw new CommandException(BUSY);
    }
    return result.getFirst();
  }

  private <T> boolean attempt(Function<Reservation, T> search, boolean isNew, List<T> result) {
    try (Reservation memory = new Reservation()) {
      memory.givesWay = isNew;
      return result.add(search.apply(memory));
    } catch (CommandException e) {
      if (!e.reply().equals(BUSY)) {
        throw e;
      }
      return false;
    }
  }

  /** The memory of one request. Work that continues after it has closed fails. */
  final class Reservation implements AutoCloseable {
    private final io.flotilla.node.heap.Reservation held = pool.open(MemoryUse.SEARCH);
    private long neededBytes;
    private boolean closed;
    private volatile boolean givesWay;

    /** Adds bytes, or releases them if negative. Throws {@link CommandException} at the limit. */
    synchronized void add(long bytes) {
      if (closed || bytes > MAX_BYTES) {
        throw new CommandException(EXCEEDED);
      }
      long missing = neededBytes + bytes - held.bytes();
      if (missing > 0 || missing < -2 * STEP_BYTES) {
        long change = missing + STEP_BYTES;
        long wantedBytes = held.bytes() + change;
        long spareBytes = wantedBytes > SMALL_BYTES ? limitBytes() / 8 : 0;
        if (change > 0 && wantedBytes > Math.min(MAX_BYTES, eventualLimitBytes() - spareBytes)) {
          throw new CommandException(EXCEEDED);
        }
        held.add(change);
        if (change > 0
            && (spareBytes > pool.remainingBytes(MemoryUse.SEARCH)
                || (spareBytes > 0 && givesWay && isTurnDelayed))) {
          held.add(-change);
          throw new CommandException(BUSY);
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
