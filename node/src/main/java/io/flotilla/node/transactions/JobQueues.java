package io.flotilla.node.transactions;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.function.ObjLongConsumer;

/**
 * Forms the groups in which a node's jobs share their rounds. A job that has a resource in common
 * with a running group queues behind it, and all that have queued become the next group.
 *
 * <p>It only saves work, because the shards enforce the locks. A group therefore lets its queue go
 * as soon as it is delayed.
 *
 * <p>Thread-safe.
 *
 * @param <R> a resource, such as a key
 * @param <J> a job
 */
final class JobQueues<R, J> {
  /** The weight of a full group. A heavier job runs alone. */
  static final int MAX_WEIGHT = 256;

  /** Runs groups. */
  interface Runner<J> {
    /** Starts a group, which must release its queue at least once. Does not block. */
    void start(List<J> group, Release release);
  }

  /** Lets the jobs behind a group start. */
  interface Release {
    /** For a group that has no queue. */
    Release NONE = lingerNanos -> {};

    /**
     * Starts them once as many more have come as the group has members, or after this time. Clients
     * of one key would otherwise form two groups that take turns.
     */
    void after(long lingerNanos);
  }

  private record Entry<R, J>(J job, Collection<R> resources, int weight) {}

  private final Map<R, Running> byResource;
  private final ObjLongConsumer<Runnable> timer;
  private final long maxWaitNanos;
  private final Runner<J> runner;

  /**
   * Creates empty queues.
   *
   * @param maxWaitNanos the longest time for which a group holds back a job
   */
  JobQueues(
      Comparator<R> order, ObjLongConsumer<Runnable> timer, long maxWaitNanos, Runner<J> runner) {
    this.byResource = new TreeMap<>(order);
    this.timer = timer;
    this.maxWaitNanos = maxWaitNanos;
    this.runner = runner;
  }

  void submit(J job, Collection<R> resources, int weight) {
    enqueue(new Entry<>(job, resources, weight)).run();
  }

  /** Returns what must run outside the lock. */
  private synchronized Runnable enqueue(Entry<R, J> entry) {
    for (R resource : entry.resources) {
      Running running = byResource.get(resource);
      if (running != null) {
        running.add(entry);
        return running.queue.size() >= running.expected ? running::release : () -> {};
      }
    }
    return new Running(new ArrayDeque<>(List.of(entry)))::start;
  }

  /** A running group and the jobs behind it. Guarded by the queues' lock. */
  private final class Running {
    private final List<Entry<R, J>> members = new ArrayList<>();
    private final Queue<Entry<R, J>> queue;
    private boolean released;

    /** The length of the queue that ends its linger. */
    private int expected = Integer.MAX_VALUE;

    /** Takes its members from the head of the queue, and keeps the rest. */
    Running(Queue<Entry<R, J>> queue) {
      this.queue = queue;
      int weight = 0;
      do {
        weight += queue.element().weight;
        members.add(queue.remove());
        members.getLast().resources.forEach(each -> byResource.putIfAbsent(each, this));
      } while (!queue.isEmpty() && weight + queue.element().weight <= MAX_WEIGHT);
      if (!queue.isEmpty()) {
        timer.accept(this::release, maxWaitNanos);
      }
    }

    void add(Entry<R, J> entry) {
      if (queue.isEmpty()) {
        timer.accept(this::release, maxWaitNanos);
      }
      queue.add(entry);
    }

    void start() {
      runner.start(members.stream().map(Entry::job).toList(), this::releaseAfter);
    }

    private void releaseAfter(long lingerNanos) {
      synchronized (JobQueues.this) {
        expected = members.size() + queue.size();
        if (lingerNanos > 0
            && expected > 1
            && queue.stream().limit(MAX_WEIGHT).mapToInt(Entry::weight).sum() < MAX_WEIGHT / 2) {
          timer.accept(this::release, lingerNanos);
          return;
        }
      }
      release();
    }

    private void release() {
      Running next;
      synchronized (JobQueues.this) {
        if (released) {
          return;
        }
        released = true;
        members.forEach(member -> member.resources.forEach(each -> byResource.remove(each, this)));
        next = queue.isEmpty() ? null : new Running(queue);
      }
      if (next != null) {
        next.start();
      }
    }
  }
}
