package io.flotilla.node.search;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Limits the rows, groups and cursors of all searches on a node. Thread-safe. */
final class ResultMemory {
  static final String EXCEEDED =
      "OOM The search needs more memory than this node has for results; use LIMIT or RETURN,"
          + " or a smaller K with KNN";

  /** Makes the client's node repeat the search. Its client gets it only at the deadline. */
  static final Reply.Error BUSY =
      Reply.error("OOM Other searches and cursors hold the memory that the search needs");

  private static final long MAX_BYTES = 1 << 30;

  /** A reservation grows in steps of at least this size, so that most rows share no counter. */
  private static final long STEP_BYTES = 4096;

  /** Larger reservations must leave an eighth of the limit to those of up to this size. */
  private static final long SMALL_BYTES = 256 << 10;

  /** Bounds the time for which a search that is slow, or cannot get its memory, delays another. */
  private static final Duration TURN = Duration.ofMillis(500);

  private final MemoryPool pool;

  /** Held by the search whose turn it is to be repeated. */
  private final Semaphore turns = new Semaphore(1, /* fair= */ true);

  /** The last turn in which its search failed again. Until it ends, new searches give way. */
  private volatile Future<?> delayedTurn = CompletableFuture.completedFuture(true);

  /** The total of the cursors' rows and views. */
  private final AtomicLong cursorBytes = new AtomicLong();

  ResultMemory(MemoryPool pool) {
    this.pool = pool;
  }

  private long limitBytes() {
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
    attempt(search, /* isNew= */ true, result);
    while (result.isEmpty()) {
      if (!awaitTurn(deadlineNanos.getAsLong())) {
        throw new CommandException(BUSY);
      }
      CompletableFuture<Boolean> turn =
          new CompletableFuture<Boolean>()
              .completeOnTimeout(true, TURN.toNanos(), TimeUnit.NANOSECONDS);
      var unused = turn.thenRun(turns::release);
      try {
        RetryBudget retries =
            new RetryBudget(Duration.ofNanos(deadlineNanos.getAsLong() - System.nanoTime()));
        var unusedOutcome =
            retries.retryUntil(() -> {
              if (!attempt(search, /* isNew= */ false, result) && !turn.isDone()) {
                delayedTurn = turn;
              }
              return turn.isDone() || !result.isEmpty();
            });
      } finally {
        turn.complete(true);
      }
    }
    return result.getFirst();
  }

  private boolean awaitTurn(long deadlineNanos) {
    long leftNanos = deadlineNanos - System.nanoTime();
    try {
      return leftNanos > 0 && turns.tryAcquire(leftNanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Reserves memory that a client may abandon, and that must leave a quarter for searches. */
  Reservation reserveForCursor(long bytes) {
    Reservation reservation = new Reservation();
    reservation.ofCursorBytes = bytes;
    try {
      if (cursorBytes.addAndGet(bytes) > limitBytes() * 3 / 4) {
        throw new CommandException(EXCEEDED);
      }
      reservation.add(bytes);
      return reservation;
    } catch (CommandException e) {
      reservation.close();
      throw e;
    }
  }

  private <T> boolean attempt(Function<Reservation, T> search, boolean isNew, List<T> result) {
    try (Reservation memory = new Reservation()) {
      memory.givesWay = isNew;
      return isNotBusy(() -> result.add(search.apply(memory)));
    }
  }

  private static boolean isNotBusy(Runnable work) {
    try {
      work.run();
      return true;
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
    private long ofCursorBytes;
    private long pinnedBytes;
    private boolean closed;
    private volatile boolean givesWay;

    /** Adds bytes, or releases them if negative. Throws {@link CommandException} at the limit. */
    synchronized void add(long bytes) {
      if (closed || bytes > MAX_BYTES) {
        throw new CommandException(EXCEEDED);
      }
      // A cancelled call may release bytes that its query has already released.
      long totalBytes = Math.max(0, neededBytes + bytes);
      long missing = totalBytes - held.bytes();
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
                || (spareBytes > 0 && givesWay && !delayedTurn.isDone()))) {
          held.add(-change);
          throw new CommandException(BUSY);
        }
      }
      neededBytes = totalBytes;
    }

    /** Like {@link #add}, for work that cannot start again. Blocks while others hold the memory. */
    void await(long bytes, Duration limit) {
      if (!new RetryBudget(limit).retryUntil(() -> isNotBusy(() -> add(bytes)))) {
        throw new CommandException(BUSY);
      }
    }

    /** Runs work that holds these added bytes until it ends, even if this closes meanwhile. */
    <T extends @Nullable Object> T pinning(long bytes, Supplier<T> work) {
      pin(bytes);
      try {
        return work.get();
      } finally {
        pin(-bytes);
      }
    }

    private synchronized void pin(long bytes) {
      pinnedBytes += bytes;
      if (closed) {
        held.set(pinnedBytes);
      }
    }

    /** Changes its size. */
    synchronized void resize(long bytes) {
      add(bytes - neededBytes);
    }

    synchronized long bytes() {
      return neededBytes;
    }

    @Override
    public synchronized void close() {
      closed = true;
      cursorBytes.addAndGet(-ofCursorBytes);
      ofCursorBytes = 0;
      held.set(pinnedBytes);
    }
  }
}
