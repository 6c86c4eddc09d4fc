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

  /** When new transactions are exempt again. Guarded by the proposer's lock. */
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

  /** Whether the first batch should keep waiting, given when the previous one was proposed. */
  boolean delays(WriteBatch batch, long proposedNanos) {
    return delays(proposedNanos)
        && !batch.admitted
        && nanoTime.getAsLong() - batch.submittedNanos < maxQueuedNanos;
  }

  private boolean delays(long sinceNanos) {
    return engaged.getAsBoolean() && nanoTime.getAsLong() - sinceNanos < MAX_DELAY_NANOS;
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

  /** Delays the next transactions in proportion to a batch that has overtaken the others. */
  void chargeExempt(WriteBatch batch, long nowNanos) {
    long delayNanos =
        Math.max(0, nextLockNanos - nowNanos) + MAX_DELAY_NANOS * batch.entryBytes / EXEMPT_BYTES;
    nextLockNanos = nowNanos + Math.min(delayNanos, MAX_DELAY_NANOS);
  }

  /** Returns a future that has the value after the delay. */
  <T> CompletableFuture<T> delay(T value) {
    CompletableFuture<T> result = new CompletableFuture<>();
    runAfterDelay(nanoTime.getAsLong(), () -> result.complete(value));
    return result;
  }

  private void runAfterDelay(long sinceNanos, Runnable task) {
    if (delays(sinceNanos)) {
      home.schedule(() -> runAfterDelay(sinceNanos, task), RECHECK_NANOS);
    } else {
      task.run();
    }
  }
}
