package io.flotilla.node.metrics;

import io.flotilla.node.work.WorkQueue;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * The threads of HTTP exchanges. They are platform threads, so that a health check does not wait
 * for a carrier.
 *
 * <p>The JDK's server blocks a thread for as long as its client is slow. If all threads are taken,
 * a new exchange therefore interrupts the oldest, which closes its connection. Thread-safe.
 */
final class HttpThreads implements Executor, AutoCloseable {
  /** Consoles and scrapes have limits of their own, which add up to less. */
  static final int MAX_RUNNING = 128;

  private static final int MAX_QUEUED = 1024;

  /** A younger exchange keeps its thread, so that some complete during a burst. */
  private static final Duration MIN_AGE = Duration.ofMillis(500);

  private final WorkQueue queue =
      new WorkQueue("http", MAX_RUNNING, MAX_QUEUED).servesNewestFirstAfter(Duration.ofMillis(100));

  // Guarded by this.
  private final SequencedMap<Thread, Long> startNanos = new LinkedHashMap<>();
  private int unfinished;
  private boolean isClosed;

  @Override
  public void execute(Runnable exchange) {
    admit();
    var unused =
        queue
            .submit(() -> run(exchange))
            .whenComplete((done, failure) -> {
              if (failure instanceof RejectedExecutionException) {
                Thread.currentThread().interrupt(); // Its first read closes the connection.
                run(exchange);
              }
            });
  }

  private synchronized void admit() {
    unfinished++;
    Map.Entry<Thread, Long> oldest = startNanos.firstEntry();
    if (unfinished > MAX_RUNNING
        && oldest != null
        && System.nanoTime() - oldest.getValue() > MIN_AGE.toNanos()) {
      startNanos.pollFirstEntry().getKey().interrupt();
    }
  }

  private boolean run(Runnable exchange) {
    synchronized (this) {
      startNanos.put(Thread.currentThread(), System.nanoTime());
      if (isClosed) {
        Thread.currentThread().interrupt();
      }
    }
    try {
      exchange.run();
      return true;
    } finally {
      synchronized (this) {
        startNanos.remove(Thread.currentThread());
        unfinished--;
        notifyAll();
      }
      Thread.interrupted();
    }
  }

  /** Interrupts all exchanges, such as consoles that wait for a change, and waits for them. */
  @Override
  public synchronized void close() {
    isClosed = true;
    startNanos.keySet().forEach(Thread::interrupt);
    try {
      while (unfinished > 0) {
        wait();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
