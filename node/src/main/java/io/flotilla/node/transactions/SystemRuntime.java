package io.flotilla.node.transactions;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/** The JVM's clocks, randomness and threads. */
final class SystemRuntime implements CoordinatorRuntime {
  private final ExecutorService threads =
      Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name("flotilla-coordinator").factory());
  private final ExecutorService scriptThreads =
      Executors.newCachedThreadPool(
          Thread.ofPlatform().daemon().name("flotilla-script-", 1).factory());

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  @Override
  public long wallMicros() {
    return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
  }

  @Override
  public RandomGenerator random() {
    return ThreadLocalRandom.current();
  }

  @Override
  public Executor threads() {
    return threads;
  }

  @Override
  public Executor scriptThreads() {
    return scriptThreads;
  }

  @Override
  public Permits newPermits(int count) {
    Semaphore semaphore = new Semaphore(count, true);
    return new Permits() {
      @Override
      public boolean tryAcquire(long timeoutNanos) throws InterruptedException {
        return semaphore.tryAcquire(timeoutNanos, TimeUnit.NANOSECONDS);
      }

      @Override
      public void release() {
        semaphore.release();
      }
    };
  }

  @Override
  public void sleep(long nanos) throws InterruptedException {
    TimeUnit.NANOSECONDS.sleep(nanos);
  }

  @Override
  public <T> T await(CompletableFuture<T> future) throws InterruptedException {
    try {
      return future.get();
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public boolean isClosed() {
    return threads.isShutdown();
  }

  @Override
  public void close() {
    threads.shutdownNow();
    scriptThreads.shutdownNow();
  }
}
