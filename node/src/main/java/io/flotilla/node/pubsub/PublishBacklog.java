package io.flotilla.node.pubsub;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the bytes of messages awaiting delivery. Above the limit, PUBLISH replies are delayed,
 * which throttles the publishers. Thread-safe.
 */
final class PublishBacklog {
  private final long maxBytes;
  private final AtomicLong bytes = new AtomicLong();
  private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();

  PublishBacklog(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Adjusts the byte count by a positive or negative amount. */
  void add(long delta) {
    if (bytes.addAndGet(delta) <= maxBytes) {
      wake();
    }
  }

  /**
   * Runs the task once the backlog is within the limit: immediately, or later on the thread that
   * reduces it.
   */
  void whenBelowLimit(Runnable task) {
    if (bytes.get() <= maxBytes) {
      task.run();
      return;
    }
    waiting.add(task);
    if (bytes.get() <= maxBytes) {
      wake();
    }
  }

  boolean isFull() {
    return bytes.get() > maxBytes;
  }

  private void wake() {
    for (Runnable task = waiting.poll(); task != null; task = waiting.poll()) {
      task.run();
    }
  }
}
