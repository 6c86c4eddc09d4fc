package io.flotilla.node.raft;

import io.flotilla.node.consensus.ShardLoop;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A {@link ShardLoop} that lets the submitting thread run a task itself if the loop is idle.
 *
 * <pre>
 *   idle, queue empty ──tryRun──▶ the caller runs the task itself      (no context switch)
 *   otherwise         ──execute─▶ queue ──▶ the loop's worker thread runs it, in arrival order
 * </pre>
 *
 * <p>A state machine needs its tasks to run one at a time, in order, each seeing the writes of the
 * previous one; it does not need them on the same thread. A hand-off costs two context switches and
 * tens of microseconds on a small host, as much as a small batch. Raft's apply thread usually
 * delivers an entry while the loop is idle, so it runs the entry itself and avoids that cost.
 *
 * <p>Ownership is determined by {@link #count}, the number of queued or running tasks. The thread
 * that raises it from 0 owns the loop: {@link #tryRun} runs its task immediately, and {@link
 * #execute} passes ownership to the worker. A thread that finishes a task decrements it and, if
 * more tasks have arrived, passes ownership to the worker, which keeps it until the count is 0.
 * Every transfer goes through the atomic counter, so each task happens-before the next.
 *
 * <p>A task is counted before it is queued. Otherwise the worker could run an uncounted task
 * against another task's count: the count would reach 0 with that task still queued, {@link
 * #tryRun} would run a later task of the same thread before it, and entries would be applied out of
 * order.
 *
 * <p>Invariants: at most one thread owns the loop; no more tasks are queued than counted; a task
 * runs after all that arrived before it. Serializing with a counter instead of a lock follows
 * RxJava's queue-drain loops.
 */
final class CallerRunsLoop implements ShardLoop {
  /** How long {@link #close} waits for the tasks that are queued. */
  private static final long CLOSE_WAIT_MILLIS = 10_000;

  /** The counter's value after shutdown. */
  private static final int ENDED = Integer.MIN_VALUE / 2;

  /** More than a thread needs between counting a task and queueing it, unless it is descheduled. */
  private static final int SPINS = 100;

  private static final long PARK_NANOS = 20_000;

  private final Queue<Runnable> queue;
  private final AtomicInteger count = new AtomicInteger();
  private final Consumer<Throwable> onFailure;
  private final Thread worker;
  private volatile boolean workerOwnsLoop;
  private volatile boolean closing;
  private volatile boolean stopped;
  private volatile @Nullable Thread owner;

  /**
   * @param onFailure receives a task's exception, on the thread that ran it
   */
  CallerRunsLoop(String name, Consumer<Throwable> onFailure) {
    this(name, onFailure, new ConcurrentLinkedQueue<>());
  }

  /**
   * @param queue must be thread-safe; a test's queue may block a thread in {@code add}
   */
  CallerRunsLoop(String name, Consumer<Throwable> onFailure, Queue<Runnable> queue) {
    this.queue = queue;
    this.onFailure = onFailure;
    this.worker = new Thread(this::work, name);
    this.worker.setDaemon(true);
    this.worker.start();
  }

  @Override
  public void execute(Runnable task) {
    int before = count.getAndIncrement();
    if (before < 0) {
      throw new RejectedExecutionException(worker.getName() + " has stopped");
    }
    queue.add(task);
    if (before == 0) {
      handOffToWorker();
    }
  }

  @Override
  public boolean tryRun(Runnable task) {
    if (!count.compareAndSet(0, 1)) {
      return false;
    }
    runOne(task);
    if (count.decrementAndGet() > 0) {
      handOffToWorker();
    } else if (closing) {
      wakeForShutdown();
    }
    return true;
  }

  /**
   * Runs the task on the loop and waits for it; runs it directly if already on the loop. Rethrows
   * the task's exception.
   */
  <T> T call(Callable<T> task) throws Exception {
    if (isOnLoop()) {
      return task.call();
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    Runnable run =
        () -> {
          try {
            result.complete(task.call());
          } catch (Throwable t) {
            result.completeExceptionally(t);
          }
        };
    if (!tryRun(run)) {
      execute(run);
    }
    try {
      return result.join();
    } catch (CompletionException e) {
      switch (e.getCause()) {
        case Exception x -> throw x;
        case Error x -> throw x;
        case null, default -> throw e;
      }
    }
  }

  @Override
  public boolean isOnLoop() {
    return owner == Thread.currentThread();
  }

  /** Drops all queued and future tasks, because the state machine must no longer be accessed. */
  void stop() {
    stopped = true;
  }

  @Override
  public void close() {
    if (!closing) {
      closing = true;
      wakeForShutdown();
    }
    if (!isOnLoop() && Thread.currentThread() != worker) {
      boolean interrupted = false;
      long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(CLOSE_WAIT_MILLIS);
      while (worker.isAlive() && deadline - System.nanoTime() > 0) {
        try {
          worker.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime())));
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Wakes the worker, which notices the shutdown when it next releases ownership. */
  private void wakeForShutdown() {
    try {
      execute(() -> {});
    } catch (RejectedExecutionException e) {
      // The loop has already stopped.
      return;
    }
  }

  private void handOffToWorker() {
    workerOwnsLoop = true;
    LockSupport.unpark(worker);
  }

  private void work() {
    while (true) {
      while (!workerOwnsLoop) {
        LockSupport.park(this);
      }
      workerOwnsLoop = false;
      do {
        runOne(next());
      } while (count.decrementAndGet() > 0);
      if (closing && count.compareAndSet(0, ENDED)) {
        return;
      }
    }
  }

  /** Takes the next counted task, waiting if its thread has not queued it yet. */
  private Runnable next() {
    Runnable task = queue.poll();
    for (int spins = 0; task == null; spins++) {
      if (spins < SPINS) {
        Thread.onSpinWait();
      } else {
        LockSupport.parkNanos(
            this, PARK_NANOS); // the producer was descheduled, perhaps for this thread
      }
      task = queue.poll();
    }
    return task;
  }

  private void runOne(Runnable task) {
    if (stopped) {
      return;
    }
    owner = Thread.currentThread();
    try {
      task.run();
    } catch (Throwable t) {
      onFailure.accept(t);
    } finally {
      owner = null;
    }
  }
}
