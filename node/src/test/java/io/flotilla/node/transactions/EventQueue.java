package io.flotilla.node.transactions;

import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/** The clock, randomness and pending events of a simulation. Used by one thread at a time. */
final class EventQueue {
  private static final long EPOCH_MICROS = 1_700_000_000_000_000L;

  private record Event(long nanos, long number, Runnable task) {}

  final RandomGenerator random;
  private final Queue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::nanos).thenComparingLong(Event::number));
  private long nanos = millis(1000);
  private long lastNumber;

  EventQueue(long seed) {
    random = new SplittableRandom(seed);
  }

  /** Converts milliseconds to nanoseconds. */
  static long millis(long millis) {
    return millis * 1_000_000;
  }

  static long wallMillisAt(long nanos) {
    return (EPOCH_MICROS + nanos / 1000) / 1000;
  }

  long nanos() {
    return nanos;
  }

  long wallMicros() {
    return EPOCH_MICROS + nanos / 1000;
  }

  long wallMillis() {
    return wallMillisAt(nanos);
  }

  <T> T anyOf(List<T> options) {
    return options.get(random.nextInt(options.size()));
  }

  void after(long delayNanos, Runnable task) {
    events.add(
        new Event(nanos + Math.clamp(delayNanos, 0, Long.MAX_VALUE / 2), ++lastNumber, task));
  }

  /** Delays tasks at random, a few of them ten times as long, and keeps their order. */
  Executor channel(long maxDelayNanos, Executor target) {
    return new Executor() {
      private long lastNanos;

      @Override
      public void execute(Runnable task) {
        long delayNanos = random.nextLong(1, maxDelayNanos) * (random.nextInt(50) == 0 ? 10 : 1);
        lastNanos = Math.max(lastNanos, nanos + delayNanos);
        after(lastNanos - nanos, () -> target.execute(task));
      }
    };
  }

  void runFor(long durationNanos) {
    runUntil(() -> false, durationNanos);
  }

  /** Returns whether the condition became true in this time. */
  boolean runUntil(BooleanSupplier condition, long maxNanos) {
    long endNanos = nanos + maxNanos;
    while (!condition.getAsBoolean()) {
      if (events.isEmpty() || events.element().nanos > endNanos) {
        nanos = endNanos;
        return false;
      }
      Event next = events.remove();
      nanos = next.nanos;
      next.task.run();
    }
    return true;
  }
}
