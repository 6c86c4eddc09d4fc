package io.flotilla.node.transactions;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.random.RandomGenerator;

/**
 * The clocks, randomness and threads of a {@link NodeCoordinator}. Its threads block only through
 * this interface, so a simulation can run them one at a time.
 *
 * <p>Thread-safe.
 */
interface CoordinatorRuntime {
  /** A semaphore that serves its waiters in arrival order. */
  interface Permits {
    /** Takes a permit; returns false after the timeout. */
    boolean tryAcquire(long timeoutNanos) throws InterruptedException;

    void release();
  }

  long nanoTime();

  /** Unix time in microseconds. */
  long wallMicros();

  /** A generator for the calling thread. */
  RandomGenerator random();

  /** Runs each task on a new thread. Throws {@link RejectedExecutionException} once closed. */
  Executor threads();

  /** Runs a task that may compute for long without delaying others; the caller waits for it. */
  Executor scriptThreads();

  Permits newPermits(int count);

  void sleep(long nanos) throws InterruptedException;

  /** Waits for a future that does not fail. */
  <T> T await(CompletableFuture<T> future) throws InterruptedException;

  boolean isClosed();

  /** Interrupts all threads. */
  void close();
}
