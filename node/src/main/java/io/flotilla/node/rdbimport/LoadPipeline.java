package io.flotilla.node.rdbimport;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;

/**
 * Runs the loads of consecutive sections of a file concurrently, and acknowledges them in order.
 * All methods are called by the thread that reads the file.
 */
final class LoadPipeline implements AutoCloseable {
  /** Limits what a caller that reads a pipe must retain while an early load takes long. */
  private static final int MAX_UNACKNOWLEDGED = 32;

  private final ExecutorService executor;
  private final Semaphore permits;
  private final Deque<Future<?>> tasks = new ArrayDeque<>();
  private volatile boolean failed;

  LoadPipeline(ExecutorService executor, int maxRunning) {
    this.executor = executor;
    this.permits = new Semaphore(maxRunning);
  }

  /**
   * Starts a load as soon as the limits allow it, or throws the failure of an earlier one.
   *
   * @param acknowledge runs after this load and all earlier ones have succeeded
   */
  Future<?> submit(Runnable load, Runnable acknowledge) {
    while (!tasks.isEmpty() && (tasks.size() == MAX_UNACKNOWLEDGED || tasks.getFirst().isDone())) {
      ImportWaits.get(tasks.removeFirst());
    }
    ImportWaits.acquire(permits);
    if (failed) {
      awaitAll();
    }
    Future<?> previous = last();
    // A task that waits for earlier ones must not retain its data.
    Queue<Runnable> pending = new ArrayDeque<>(List.of(load));
    tasks.add(
        executor.submit(() -> {
          run(pending.remove());
          ImportWaits.get(previous);
          acknowledge.run();
        }));
    return tasks.getLast();
  }

  /** Completes when all loads so far are acknowledged. */
  Future<?> last() {
    return tasks.isEmpty() ? CompletableFuture.completedFuture(null) : tasks.getLast();
  }

  private void run(Runnable load) {
    try {
      load.run();
    } catch (RuntimeException e) {
      failed = true;
      throw e;
    } finally {
      permits.release();
    }
  }

  /** Waits until all loads are acknowledged, or throws the first one's failure. */
  void awaitAll() {
    while (!tasks.isEmpty()) {
      ImportWaits.get(tasks.removeFirst());
    }
  }

  /** Interrupts the loads that are still running. */
  @Override
  public void close() {
    tasks.forEach(task -> task.cancel(true));
  }
}
