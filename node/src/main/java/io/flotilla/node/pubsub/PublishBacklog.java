package io.flotilla.node.pubsub;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Counts the bytes of messages awaiting delivery. Above the limit, PUBLISH replies are delayed,
 * which throttles the publishers. Thread-safe.
 */
final class PublishBacklog {
  private final long maxBytes;
  private final MemoryPool pool;
  private final Reservation memory;
  private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();

  PublishBacklog(long maxBytes, MemoryPool pool) {
    this.maxBytes = maxBytes;
    this.pool = pool;
    this.memory = pool.open(MemoryUse.PUBSUB);
  }

  /** Adjusts the byte count by a positive or negative amount. */
  void add(long delta) {
    memory.add(delta);
    if (!waiting.isEmpty() && !isFull()) {
      wake();
    }
  }

  /**
   * Runs the task once the backlog is within the limit: immediately, or later on the thread that
   * reduces it.
   */
  void whenBelowLimit(Runnable task) {
    if (!isFull()) {
      task.run();
      return;
    }
    waiting.add(task);
    if (!isFull()) {
      wake();
    }
  }

  /** A node has two backlogs, for its loops and for other nodes, which halve the pool's limit. */
  boolean isFull() {
    return memory.bytes() > Math.min(maxBytes, pool.limitBytes(MemoryUse.PUBSUB) / 2);
  }

  private void wake() {
    for (Runnable task = waiting.poll(); task != null; task = waiting.poll()) {
      task.run();
    }
  }
}
