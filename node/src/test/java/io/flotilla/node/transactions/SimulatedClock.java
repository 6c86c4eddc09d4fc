package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;

/** One of a node's clocks, which can run at a wrong rate or stop. */
final class SimulatedClock {
  private final EventQueue events;
  private long baseNanos;
  private long changedNanos;
  private long resumedNanos;
  private double rate = 1;
  private boolean stopped;
  private boolean exact = true;

  SimulatedClock(EventQueue events, long initialNanos) {
    this.events = events;
    baseNanos = initialNanos;
    changedNanos = events.nanos();
  }

  long nanos() {
    return baseNanos + (stopped ? 0 : (long) ((events.nanos() - changedNanos) * rate));
  }

  /** Whether it has always kept the simulation's time. */
  boolean isExact() {
    return exact;
  }

  boolean hasStoppedWithin(long nanos) {
    return events.nanos() - nanos < resumedNanos;
  }

  void setRate(double value) {
    beginChange();
    rate = value;
  }

  void stopFor(long durationNanos) {
    beginChange();
    stopped = true;
    resumedNanos = events.nanos() + durationNanos;
    events.after(
        durationNanos,
        () -> {
          beginChange();
          stopped = false;
        });
  }

  private void beginChange() {
    baseNanos = nanos();
    changedNanos = events.nanos();
    exact = false;
  }

  /** Runs the task once this clock has advanced by the delay. */
  void after(long delayNanos, Runnable task) {
    long startNanos = nanos();
    events.after(
        stopped ? millis(1) : (long) Math.ceil(delayNanos / rate),
        () -> {
          long remainingNanos = delayNanos - (nanos() - startNanos);
          if (remainingNanos > 0) {
            after(remainingNanos, task);
          } else {
            task.run();
          }
        });
  }
}
