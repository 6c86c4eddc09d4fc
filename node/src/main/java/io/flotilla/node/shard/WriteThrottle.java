package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.ConnectionLoop;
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

  private final ConnectionLoop home;
  private final LongSupplier nanoTime;
  private final long maxQueuedNanos;
  private volatile BooleanSupplier engaged = () -> false;

  WriteThrottle(ConnectionLoop home, LongSupplier nanoTime, ProposalSettings settings) {
    this.home = home;
    this.nanoTime = nanoTime;
    this.maxQueuedNanos = settings.waitDeadlineNanos() / 2;
  }

  /** Sets the condition, which must be quick and take no lock. */
  public void engageWhile(BooleanSupplier condition) {
    engaged = condition;
  }

  /** Whether the first batch should keep waiting, given when the previous one was proposed. */
  boolean delays(WriteBatch batch, long proposedNanos) {
    return delays(proposedNanos)
        && !batch.admitted
        && nanoTime.getAsLong() - batch.createdNanos < maxQueuedNanos;
  }

  private boolean delays(long sinceNanos) {
    return engaged.getAsBoolean() && nanoTime.getAsLong() - sinceNanos < MAX_DELAY_NANOS;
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
