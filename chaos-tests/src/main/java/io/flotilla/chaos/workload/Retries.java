package io.flotilla.chaos.workload;

import io.flotilla.chaos.check.Fifo;
import io.flotilla.chaos.history.Completion;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Retry loops for the setup before a run and the final reads after it. */
final class Retries {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration BACKOFF = Duration.ofMillis(50);

  private Retries() {}

  /**
   * Retries until the operation succeeds, and returns false on timeout. The operation must be
   * idempotent.
   */
  static <R> boolean untilOk(Supplier<Completion<R>> operation) {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      if (operation.get() instanceof Completion.Ok<R>) {
        return true;
      }
      LockSupport.parkNanos(BACKOFF.toNanos());
    }
    return false;
  }

  /** Pops until the queue is empty, and returns false on timeout. */
  static boolean untilEmpty(Supplier<Completion<Long>> pop) {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      if (!(pop.get() instanceof Completion.Ok<Long> ok)) {
        LockSupport.parkNanos(BACKOFF.toNanos());
      } else if (ok.result() == Fifo.NOTHING) {
        return true;
      }
    }
    return false;
  }
}
