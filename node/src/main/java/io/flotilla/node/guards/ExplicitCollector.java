package io.flotilla.node.guards;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * Controls a collector other than G1 through {@code System.gc()}.
 *
 * <p>ZGC and Shenandoah respond with a concurrent cycle. Serial and Parallel have only full
 * collections, so they are called only while writes are blocked: such a node promotes nothing, and
 * would otherwise never detect that memory was released.
 */
final class ExplicitCollector implements CollectorControl {
  /** The delay before a full collection is at least this, and a multiple of the last pause. */
  static final Duration MIN_FULL_DELAY = Duration.ofSeconds(5);

  private static final int PAUSE_MULTIPLE = 100;

  private final boolean concurrent;
  private final Runnable collection;
  private final Executor executor;
  private final LongSupplier nanoTime;
  private volatile boolean running;
  private volatile long pauseNanos;
  private volatile long waitingSinceNanos;

  ExplicitCollector(
      boolean concurrent, Runnable collection, Executor executor, LongSupplier nanoTime) {
    this.concurrent = concurrent;
    this.collection = collection;
    this.executor = executor;
    this.nanoTime = nanoTime;
    waitingSinceNanos = nanoTime.getAsLong();
  }

  static ExplicitCollector ofProcess() {
    return new ExplicitCollector(
        ManagementFactory.getGarbageCollectorMXBeans().stream()
            .anyMatch(collector -> collector.getName().endsWith(" Cycles")),
        System::gc,
        task -> Thread.ofPlatform().daemon().name("flotilla-memory").start(task),
        System::nanoTime);
  }

  @Override
  public void update(boolean collect, boolean writesBlocked) {
    long now = nanoTime.getAsLong();
    if (!writesBlocked) {
      waitingSinceNanos = now;
    }
    if (!running && (concurrent ? collect : now - waitingSinceNanos >= fullDelayNanos())) {
      running = true;
      executor.execute(() -> {
        collection.run();
        waitingSinceNanos = nanoTime.getAsLong();
        pauseNanos = waitingSinceNanos - now;
        running = false;
      });
    }
  }

  private long fullDelayNanos() {
    return Math.max(MIN_FULL_DELAY.toNanos(), PAUSE_MULTIPLE * pauseNanos);
  }
}
