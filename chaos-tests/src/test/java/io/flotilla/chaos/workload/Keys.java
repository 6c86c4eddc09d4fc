package io.flotilla.chaos.workload;

import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Keys that are used for a while and then left for new ones: checkers are linear or worse in how
 * much happens to one key, and much worse in how many outcomes of one key are open.
 *
 * @param prefix the run and the workload
 * @param live how many are used at once
 * @param usesPerKey about how often each is used before it is left
 */
record Keys(String prefix, int live, int usesPerKey, AtomicLong uses) {
  /** After so many unknown outcomes the keys are left, however little they were used. */
  static final int UNKNOWNS_MOST = 5;

  Keys(String prefix, int live, int usesPerKey) {
    this(prefix, live, usesPerKey, new AtomicLong());
  }

  /**
   * A key for a history that is searched for an order: each unknown outcome in it multiplies the
   * orders.
   */
  String nextSearchable(Actor actor) {
    return next(actor.random(), actor.isNewProcess());
  }

  String next(Random random, boolean afterUnknown) {
    uses.addAndGet(afterUnknown ? live * usesPerKey / UNKNOWNS_MOST : 0);
    return next(random);
  }

  /** A key to use now. */
  String next(Random random) {
    long generation = uses.getAndIncrement() / ((long) live * usesPerKey);
    return prefix + ":" + generation + ":" + random.nextInt(live);
  }
}
