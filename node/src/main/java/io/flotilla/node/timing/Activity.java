package io.flotilla.node.timing;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Tracks whether a node is idle. Periodic work slows down on an idle node but never stops, so an
 * event that is not recorded here is handled late, not lost. Thread-safe; never blocks.
 */
public final class Activity {
  /** About two seconds, in which every task of an active node runs at least once. */
  static final int QUIET_CHECKS_UNTIL_IDLE = 10;

  private final AtomicInteger quietChecks = new AtomicInteger();
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

  /** Makes the node active. Usually costs one volatile read. */
  public void record() {
    if (quietChecks.get() > 0 && quietChecks.getAndSet(0) == QUIET_CHECKS_UNTIL_IDLE) {
      listeners.forEach(Runnable::run);
    }
  }

  /** Records that a periodic check has found neither work nor a fault. */
  public void recordQuietCheck() {
    if (!isIdle()) {
      quietChecks.updateAndGet(count -> Math.min(count + 1, QUIET_CHECKS_UNTIL_IDLE));
    }
  }

  public boolean isIdle() {
    return quietChecks.get() == QUIET_CHECKS_UNTIL_IDLE;
  }

  /** Calls the listener whenever the node stops being idle. It must not block or take a lock. */
  public void onWake(Runnable listener) {
    listeners.add(listener);
  }
}
