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

  private static final long MAX_DELAY_NANOS = 500_000_000;

  private final ConnectionLoop home;
  private final LongSupplier nanoTime;
  private final long maxDelayNanos;
  private volatile BooleanSupplier engaged = () -> false;

  WriteThrottle(ConnectionLoop home, LongSupplier nanoTime, ProposalSettings settings) {
    this.home = home;
    this.nanoTime = nanoTime;
    this.maxDelayNanos = Math.min(MAX_DELAY_NANOS, settings.waitDeadlineNanos() / 4);
  }

  /** Sets the condition, which must be quick and take no lock. */
  public void engageWhile(BooleanSupplier condition) {
    engaged = condition;
  }

  /** Whether work that has been waiting since this time should keep waiting. */
  boolean delays(long sinceNanos) {
    return engaged.getAsBoolean() && nanoTime.getAsLong() - sinceNanos < maxDelayNanos;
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
