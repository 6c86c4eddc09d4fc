package io.flotilla.node.raft;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Lets one task run at a time, in order of arrival; whoever finds nobody inside may run its own at
 * once, without a change of thread.
 *
 * <pre>
 *   free ──tryEnter──▶ the caller works, and leaves     (who arrives meanwhile waits in the queue)
 *   else ──execute───▶ queue ──▶ one of the others' threads runs what waits, until nothing does
 * </pre>
 *
 * <p>A {@link TurnLoop} without a thread of its own: most replicas never need one. Tasks do not
 * throw. Any thread.
 */
final class SerialExecutor {
  private final Executor others;
  private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
  private boolean busy;

  /**
   * @param others runs what had to wait, which may block
   */
  SerialExecutor(Executor others) {
    this.others = others;
  }

  /** Whether the caller is inside now, alone; then it must {@link #leave}, soon. */
  synchronized boolean tryEnter() {
    if (busy) {
      return false;
    }
    busy = true;
    return true;
  }

  /** Lets the next one in. */
  void leave() {
    Runnable next = next();
    if (next != null) {
      try {
        start(next);
      } catch (RejectedExecutionException e) {
        return; // The others have ended with the server: nobody waits for this any more.
      }
    }
  }

  /**
   * Runs the task behind all that arrived before it, on another thread.
   *
   * @throws RejectedExecutionException if the others have ended
   */
  void execute(Runnable task) {
    synchronized (this) {
      if (busy) {
        waiting.add(task);
        return;
      }
      busy = true;
    }
    start(task);
  }

  /** The same for work with a result; what the work throws fails it. */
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
      done.completeExceptionally(new IOException("the Raft server closes", e));
    }
    return done;
  }

  private void start(Runnable first) {
    others.execute(() -> {
      for (Runnable task = first; task != null; task = next()) {
        task.run();
      }
    });
  }

  private synchronized @Nullable Runnable next() {
    Runnable next = waiting.poll();
    busy = next != null;
    return next;
  }
}
