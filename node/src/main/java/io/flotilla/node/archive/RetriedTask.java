package io.flotilla.node.archive;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs at most one piece of blocking work at a time, and delays the next one after a failure. Logs
 * only the first failure and the recovery. Thread-safe.
 */
final class RetriedTask {
  private static final Logger log = LoggerFactory.getLogger(RetriedTask.class);
  private static final Duration INITIAL_BACKOFF = Duration.ofMillis(500);

  /** Blocking work. */
  interface Work {
    void run() throws IOException, InterruptedException;
  }

  private final String name;
  private final Executor executor;
  private final Duration maxBackoff;
  private final ArchiveContext context;
  private @Nullable FutureTask<?> running;
  private Duration backoff = Duration.ZERO;
  private long failedNanos;
  private String error = "";
  private boolean canceled;

  /** The name continues "cannot", as in "upload a base". */
  RetriedTask(String name, Executor executor, Duration maxBackoff, ArchiveContext context) {
    this.name = name;
    this.executor = executor;
    this.maxBackoff = maxBackoff;
    this.context = context;
  }

  /** Starts the work, unless some is running or has failed recently. */
  void startIfReady(Work work) {
    FutureTask<?> task = new FutureTask<>(() -> run(work), null);
    synchronized (this) {
      if (canceled || running != null || context.nanosSince(failedNanos) < backoff.toNanos()) {
        return;
      }
      running = task;
    }
    executor.execute(task);
  }

  private void run(Work work) {
    try {
      work.run();
      succeeded();
    } catch (IOException e) {
      failed(String.valueOf(e.getMessage()), e);
    } catch (InterruptedException | RuntimeException | OutOfMemoryError e) {
      failed(e.toString(), e);
    }
  }

  private synchronized void succeeded() {
    if (!error.isEmpty()) {
      log.info("the archive can {} again", name);
    }
    error = "";
    backoff = Duration.ZERO;
    running = null;
  }

  private synchronized void failed(String message, Throwable cause) {
    running = null;
    if (canceled) {
      return;
    }
    if (error.isEmpty()) {
      log.warn(
          "the archive cannot {}, retrying: cause={}. See `flotilla archive status`",
          name,
          message);
    }
    log.debug("the archive cannot {}", name, cause);
    context.counters().failures.increment();
    error = message;
    failedNanos = context.nanoTime();
    backoff = backoff.isZero() ? INITIAL_BACKOFF : backoff.multipliedBy(2);
    backoff = backoff.compareTo(maxBackoff) < 0 ? backoff : maxBackoff;
  }

  /** Why the last work failed; empty if it succeeded. */
  synchronized String error() {
    return error;
  }

  synchronized void resetBackoff() {
    backoff = Duration.ZERO;
  }

  /** Interrupts the work without waiting for it, and starts no more. */
  synchronized void cancel() {
    canceled = true;
    if (running != null) {
      running.cancel(true);
    }
  }
}
