package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Slows down a shard's writes while a consumer of its changes has fallen behind. Each delay is
 * limited, so the consumer can neither fail a write nor stop the shard. Thread-safe.
 */
public final class WriteThrottle {
  static final long RECHECK_NANOS = 2_000_000;

  /** The shard proposes at least this often. */
  private static final long MAX_DELAY_NANOS = 500_000_000;

  /** The exempt bytes that a shard may propose per {@link #MAX_DELAY_NANOS}. */
  private static final int EXEMPT_BYTES = 64 << 10;

  private final ConnectionLoop home;
  private final LongSupplier nanoTime;
  private final long maxQueuedNanos;
  private volatile BooleanSupplier engaged = () -> false;

  // The fields below, and the methods for batches and requests, require the proposer's lock.
  private long proposedNanos;
  private boolean lastWasExempt;

  /** When new transactions are exempt again. */
  private long nextLockNanos;

  WriteThrottle(ConnectionLoop home, LongSupplier nanoTime, ProposalSettings settings) {
    this.home = home;
    this.nanoTime = nanoTime;
    this.maxQueuedNanos = settings.waitDeadlineNanos() / 2;
    this.nextLockNanos = nanoTime.getAsLong();
  }

  /** Sets the condition, which must be quick and take no lock. */
  public void engageWhile(BooleanSupplier condition) {
    engaged = condition;
  }

  /** Whether the first batch should keep waiting. */
  boolean delays(WriteBatch batch) {
    return delaysUntil(proposedNanos + MAX_DELAY_NANOS)
        && !batch.admitted
        && nanoTime.getAsLong() - batch.submittedNanos < maxQueuedNanos;
  }

  private boolean delaysUntil(long endNanos) {
    return engaged.getAsBoolean() && nanoTime.getAsLong() - endNanos < 0;
  }

  /**
   * Whether a request may overtake the delayed batches. A transaction across shards needs several
   * entries and holds locks meanwhile, so it would time out behind a bulk load. A request that has
   * waited for a lock must stay ahead of the next LOCK.
   */
  boolean exempts(Request request) {
    return request.hasPriority()
        || request.lockTicket != 0
        || (request.step == TransactionStep.Kind.LOCK && nanoTime.getAsLong() - nextLockNanos >= 0);
  }

  /** Whether exempt requests precede the first batch although it is due. The two take turns. */
  boolean prefersExempt(WriteBatch first) {
    return !lastWasExempt && !first.admitted && engaged.getAsBoolean();
  }

  /** Records a proposal. An exempt one delays only new transactions, in proportion to its size. */
  void proposed(WriteBatch batch, boolean exempt, long nowNanos) {
    lastWasExempt = exempt;
    if (!exempt) {
      proposedNanos = nowNanos;
      return;
    }
    long delayNanos =
        Math.max(0, nextLockNanos - nowNanos) + MAX_DELAY_NANOS * batch.entryBytes / EXEMPT_BYTES;
    nextLockNanos = nowNanos + Math.min(delayNanos, MAX_DELAY_NANOS);
  }

  /** Returns a future that has the value after the delay of a batch. */
  <T> CompletableFuture<T> delay(T value) {
    return delay(value, MAX_DELAY_NANOS);
  }

  /** Returns a future that has the value once the consumer has caught up, or after this time. */
  public <T> CompletableFuture<T> delay(T value, long maxNanos) {
    CompletableFuture<T> result = new CompletableFuture<>();
    runAfterDelay(nanoTime.getAsLong() + maxNanos, () -> result.complete(value));
    return result;
  }

  private void runAfterDelay(long endNanos, Runnable task) {
    if (delaysUntil(endNanos)) {
      home.schedule(() -> runAfterDelay(endNanos, task), RECHECK_NANOS);
    } else {
      task.run();
    }
  }
}
