package io.flotilla.node.work;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A bounded queue for one kind of work that clients start, on a bounded number of platform threads
 * (decision 0049).
 *
 * <p>Tasks run in arrival order, unless the queue {@link #servesNewestFirstAfter} some wait. A full
 * queue rejects its oldest task.
 *
 * <p>Thread-safe. Only {@link #call} blocks. Idle threads end, so a queue needs no closing.
 */
@SuppressWarnings("UndefinedEquals") // its keys are its own futures, which compare by identity
public final class WorkQueue {
  private static final long IDLE_THREAD_SECONDS = 10;

  private record Task<T>(Supplier<T> work, CompletableFuture<T> result, long queuedNanos) {
    void run() {
      var unused = result.completeAsync(work, Runnable::run);
    }
  }

  private final int maxRunning;
  private final int capacity;
  private final Executor threads;
  private final LongSupplier nanoTime;

  // Guarded by this. Invariant: a task is queued only while a worker is running.
  private final SequencedMap<Future<?>, Task<?>> queued = new LinkedHashMap<>();
  private final SequencedMap<Future<?>, Task<?>> continuations = new LinkedHashMap<>();
  private int workers;
  private long overloadNanos = Long.MAX_VALUE;

  /** Creates a queue whose threads are named after the work. */
  public WorkQueue(String name, int maxRunning, int capacity) {
    this(
        maxRunning,
        capacity,
        new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE, // The queue counts its workers itself.
            IDLE_THREAD_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            Thread.ofPlatform().daemon().name("flotilla-" + name + "-", 1).factory()),
        System::nanoTime);
  }

  /** Creates a queue on the threads and the clock of a test. */
  public WorkQueue(int maxRunning, int capacity, Executor threads, LongSupplier nanoTime) {
    this.maxRunning = maxRunning;
    this.capacity = capacity;
    this.threads = threads;
    this.nanoTime = nanoTime;
  }

  /**
   * Runs the newest task first while the oldest has waited this long (Maurer, "Fail at Scale",
   * 2015). In arrival order, clients that time out and retry would each be served just too late.
   * Old tasks can then wait for as long as new ones arrive, so each must have a deadline.
   */
  public synchronized WorkQueue servesNewestFirstAfter(Duration wait) {
    overloadNanos = wait.toNanos();
    return this;
  }

  /** The threads for one kind of computation, which leave the other cores to the cluster. */
  public static int halfOfCores() {
    return Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
  }

  /** Queues new work. Its result fails with {@link RejectedExecutionException} if it never runs. */
  public <T extends @Nullable Object> CompletableFuture<T> submit(Supplier<T> work) {
    return add(queued, work);
  }

  /**
   * Queues a further step of work that has begun. It runs before new work and is never rejected, so
   * the caller must bound the number of such steps.
   */
  public <T extends @Nullable Object> CompletableFuture<T> submitContinuation(Supplier<T> work) {
    return add(continuations, work);
  }

  /** Runs each task as a {@linkplain #submitContinuation continuation}. */
  public Executor continuations() {
    return task -> {
      var unused =
          submitContinuation(() -> {
            task.run();
            return true;
          });
    };
  }

  /**
   * Runs new work and waits for it, so that a virtual thread can compute without its carrier. An
   * interrupt drops the work, but cannot end the wait once the work uses the caller's state.
   *
   * @throws RejectedExecutionException if the work never runs
   */
  public <T extends @Nullable Object> T call(Supplier<T> work) {
    CompletableFuture<T> result = submit(work);
    try {
      result.handle((value, failure) -> true).get();
    } catch (InterruptedException | ExecutionException e) {
      Thread.currentThread().interrupt();
      if (drop(result)) {
        throw new RejectedExecutionException("the caller was interrupted", e);
      }
    }
    try {
      return result.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  /** Drops and cancels a task whose client has gone. Returns false if it has left the queue. */
  public boolean drop(Future<?> result) {
    synchronized (this) {
      if (queued.remove(result) == null && continuations.remove(result) == null) {
        return false;
      }
    }
    result.cancel(false);
    return true;
  }

  private <T extends @Nullable Object> CompletableFuture<T> add(
      SequencedMap<Future<?>, Task<?>> queue, Supplier<T> work) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Task<?> rejected = null;
    boolean needsWorker;
    synchronized (this) {
      queue.put(result, new Task<>(work, result, nanoTime.getAsLong()));
      if (queued.size() > capacity) {
        rejected = queued.pollFirstEntry().getValue();
      }
      needsWorker = workers < maxRunning;
      workers += needsWorker ? 1 : 0;
    }
    if (needsWorker) {
      threads.execute(this::work);
    }
    if (rejected != null) {
      rejected.result.completeExceptionally(
          new RejectedExecutionException("more than " + capacity + " tasks are waiting"));
    }
    return result;
  }

  private void work() {
    for (Task<?> task = take(); task != null; task = take()) {
      task.run();
    }
  }

  /** Returns null if the worker must end. */
  private synchronized @Nullable Task<?> take() {
    if (!continuations.isEmpty()) {
      return continuations.pollFirstEntry().getValue();
    }
    Map.Entry<Future<?>, Task<?>> oldest = queued.firstEntry();
    if (oldest == null) {
      workers--;
      return null;
    }
    long waitedNanos = nanoTime.getAsLong() - oldest.getValue().queuedNanos;
    return (waitedNanos < overloadNanos ? queued.pollFirstEntry() : queued.pollLastEntry())
        .getValue();
  }
}
