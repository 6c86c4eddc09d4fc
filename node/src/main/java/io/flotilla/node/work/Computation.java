package io.flotilla.node.work;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Moves long computations off the carriers of virtual threads, which are not preempted, and which
 * coordinators and calls between nodes need. Like the carriers, its threads belong to the process.
 */
public final class Computation {
  /** Less input takes about a millisecond at most, and is not worth two context switches. */
  static final long MIN_INPUT_BYTES = 64 << 10;

  /** A client waits for one computation at a time, and this is the default limit on clients. */
  private static final int MAX_QUEUED = 10_000;

  private static final WorkQueue QUEUE =
      new WorkQueue("compute", Math.max(2, WorkQueue.halfOfCores()), MAX_QUEUED);

  private Computation() {}

  /**
   * Runs work that never waits, and whose time grows with its input.
   *
   * @throws RejectedExecutionException if too much work is waiting
   */
  public static <T extends @Nullable Object> T call(long inputBytes, Supplier<T> work) {
    return inputBytes < MIN_INPUT_BYTES ? work.get() : call(work);
  }

  /** The same for work whose time does not follow from its input. */
  public static <T extends @Nullable Object> T call(Supplier<T> work) {
    return Thread.currentThread().isVirtual() ? QUEUE.call(work) : work.get();
  }

  /** Starts the node's own work, ahead of the clients'. The caller must bound it. */
  public static <T> CompletableFuture<T> start(Supplier<T> work) {
    return QUEUE.submitContinuation(work);
  }
}
