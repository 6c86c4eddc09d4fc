package io.flotilla.node.raft.transport;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Runs one task at a time, in arrival order. A caller that finds it idle may do its work directly,
 * without a context switch.
 *
 * <pre>
 *   idle ──tryEnter──▶ the caller works, then leaves    (tasks that arrive meanwhile are queued)
 *   busy ──execute───▶ queue ──▶ a thread of the delegate runs tasks until the queue is empty
 * </pre>
 *
 * <p>Like {@code CallerRunsLoop}, but without a dedicated thread, which most replicas never need.
 * Tasks must not throw. Thread-safe.
 */
final class SerialExecutor {
  private final Executor delegate;
  private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
  private boolean busy;

  /** When a task last left the queue, or the first one entered it. */
  private long progressNanos;

  /**
   * @param delegate runs the queued tasks, which may block
   */
  SerialExecutor(Executor delegate) {
    this.delegate = delegate;
  }

  /** Tries to acquire exclusive access; on success the caller must call {@link #leave} soon. */
  synchronized boolean tryEnter() {
    if (busy) {
      return false;
    }
    busy = true;
    return true;
  }

  /** Releases exclusive access and starts the next queued task. */
  void leave() {
    Runnable next = next();
    if (next != null) {
      try {
        start(next);
      } catch (RejectedExecutionException e) {
        return; // The delegate shut down with the server, so the task is no longer needed.
      }
    }
  }

  /**
   * Runs the task on another thread, after all earlier tasks.
   *
   * @throws RejectedExecutionException if the delegate has shut down
   */
  void execute(Runnable task) {
    synchronized (this) {
      if (busy) {
        if (waiting.isEmpty()) {
          progressNanos = System.nanoTime();
        }
        waiting.add(task);
        return;
      }
      busy = true;
    }
    start(task);
  }

  /** Like {@link #execute}, for work with a result; an exception fails the future. */
  <T> CompletableFuture<T> call(Callable<? extends CompletionStage<T>> work) {
    CompletableFuture<T> done = new CompletableFuture<>();
    try {
      execute(() -> {
        try {
          var unused =
              work.call()
                  .whenComplete((result, failure) -> {
                    if (failure == null) {
                      done.complete(result);
                    } else {
                      done.completeExceptionally(failure);
                    }
                  });
        } catch (Exception | Error e) {
          done.completeExceptionally(e);
        }
      });
    } catch (RejectedExecutionException e) {
      done.completeExceptionally(new IOException("the Raft server is closing", e));
    }
    return done;
  }

  /** Whether this many tasks are queued, and the queue has not advanced for this long. */
  synchronized boolean isBlocked(int tasks, Duration duration) {
    return waiting.size() >= tasks && System.nanoTime() - progressNanos > duration.toNanos();
  }

  private void start(Runnable first) {
    delegate.execute(() -> {
      for (Runnable task = first; task != null; task = next()) {
        task.run();
      }
    });
  }

  private synchronized @Nullable Runnable next() {
    Runnable next = waiting.poll();
    busy = next != null;
    if (busy) {
      progressNanos = System.nanoTime();
    }
    return next;
  }
}
