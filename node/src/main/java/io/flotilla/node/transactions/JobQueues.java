package io.flotilla.node.transactions;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.function.Consumer;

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
    /** Starts a group, which must run {@code release} at least once. Does not block. */
    void start(List<J> group, Runnable release);
  }

  private record Entry<R, J>(J job, Collection<R> resources, int weight) {}

  private final Map<R, Running> byResource;
  private final Consumer<Runnable> afterMaxWait;
  private final Runner<J> runner;

  /**
   * Creates empty queues.
   *
   * @param afterMaxWait runs a task after the longest time for which a group may hold back a job
   */
  JobQueues(Comparator<R> order, Consumer<Runnable> afterMaxWait, Runner<J> runner) {
    this.byResource = new TreeMap<>(order);
    this.afterMaxWait = afterMaxWait;
    this.runner = runner;
  }

  void submit(J job, Collection<R> resources, int weight) {
    Entry<R, J> entry = new Entry<>(job, resources, weight);
    Running started;
    synchronized (this) {
      for (R resource : resources) {
        Running running = byResource.get(resource);
        if (running != null) {
          running.add(entry);
          return;
        }
      }
      started = new Running(new ArrayDeque<>(List.of(entry)));
    }
    started.start();
  }

  /** A running group and the jobs behind it. Guarded by the queues' lock. */
  private final class Running {
    private final List<Entry<R, J>> members = new ArrayList<>();
    private final Queue<Entry<R, J>> queue;
    private boolean released;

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
        afterMaxWait.accept(this::release);
      }
    }

    void add(Entry<R, J> entry) {
      if (queue.isEmpty()) {
        afterMaxWait.accept(this::release);
      }
      queue.add(entry);
    }

    void start() {
      runner.start(members.stream().map(Entry::job).toList(), this::release);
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
