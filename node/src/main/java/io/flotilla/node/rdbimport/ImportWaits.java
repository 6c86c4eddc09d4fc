package io.flotilla.node.rdbimport;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;

/** Blocking waits of an import. An interrupt ends each with an {@link ImportException}. */
final class ImportWaits {
  /** Delay before a retry: a tenth of an election. */
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  private ImportWaits() {}

  /** Returns the result of a task, and rethrows an {@link ImportException} that it threw. */
  static <T> T get(Future<T> future) {
    try {
      return future.get();
    } catch (InterruptedException e) {
      future.cancel(true);
      throw interrupted();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof ImportException known) {
        throw known;
      }
      throw new IllegalStateException(e.getCause());
    }
  }

  static void acquire(Semaphore permits) {
    try {
      permits.acquire();
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  /** Waits before a retry. */
  static void pause() {
    try {
      Thread.sleep(RETRY_DELAY);
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  private static ImportException interrupted() {
    Thread.currentThread().interrupt();
    return new ImportException(ImportException.Kind.INTERRUPTED, "the node is shutting down");
  }
}
