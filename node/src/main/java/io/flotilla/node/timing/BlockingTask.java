package io.flotilla.node.timing;

import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A periodic task that may block, and therefore runs on another thread than its {@link Ticker}.
 * Runs never overlap. The failure of a run is thrown at the next tick, so that the ticker logs it.
 */
public final class BlockingTask implements Ticker.Task {
  private final ExecutorService threads;
  private final BooleanSupplier hasWork;
  private final Runnable work;
  private @Nullable Future<?> running;

  /**
   * Creates a task that ends when the executor is shut down.
   *
   * @param hasWork evaluated on the ticker's thread; must not block
   */
  public BlockingTask(ExecutorService threads, BooleanSupplier hasWork, Runnable work) {
    this.threads = threads;
    this.hasWork = hasWork;
    this.work = work;
  }

  @Override
  public void run() {
    Future<?> previous = running;
    if (threads.isShutdown() || (previous != null && !previous.isDone())) {
      return;
    }
    try {
      running = hasWork.getAsBoolean() ? threads.submit(work) : null;
    } catch (RejectedExecutionException e) {
      return; // The executor has just been shut down.
    }
    if (previous != null && previous.state() == Future.State.FAILED) {
      throw new IllegalStateException("the previous run failed", previous.exceptionNow());
    }
  }
}
