package io.flotilla.chaos.workload;

import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Generates keys that are used for a while and then retired. Checking takes linear time or worse in
 * the operations per key, and much longer in the indeterminate operations per key.
 *
 * @param prefix identifies the run and the workload
 * @param activeKeys the number of keys in use at a time
 * @param usesPerKey the approximate number of uses before a key is retired
 */
record RotatingKeys(String prefix, int activeKeys, int usesPerKey, AtomicLong uses) {
  /** Keys are retired after this many indeterminate operations, however little they were used. */
  static final int MAX_INDETERMINATE = 5;

  RotatingKeys(String prefix, int activeKeys, int usesPerKey) {
    this(prefix, activeKeys, usesPerKey, new AtomicLong());
  }

  /**
   * Returns a key for a history checked for linearizability, where each indeterminate operation
   * multiplies the search space.
   */
  String nextSearchable(ClientWorker worker) {
    return next(worker.random(), worker.isNewProcess());
  }

  String next(Random random, boolean afterIndeterminate) {
    uses.addAndGet(afterIndeterminate ? activeKeys * usesPerKey / MAX_INDETERMINATE : 0);
    return next(random);
  }

  /** Returns a currently active key. */
  String next(Random random) {
    long generation = uses.getAndIncrement() / ((long) activeKeys * usesPerKey);
    return prefix + ":" + generation + ":" + random.nextInt(activeKeys);
  }
}
