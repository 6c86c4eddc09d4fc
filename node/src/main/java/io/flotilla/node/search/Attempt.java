package io.flotilla.node.search;

import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.work.Computation;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.statemachine.command.CommandException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** The memory and the time of one attempt at a query, or at a read of a cursor. */
record Attempt(Reservation memory, long deadlineNanos, BooleanSupplier isAbandoned) {
  /** Virtual threads are not preempted, so a long merge of few bytes yields this often. */
  private static final long TIME_SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  long remainingNanos() {
    return Math.max(0, deadlineNanos - System.nanoTime());
  }

  /** Throws if the client has given up. */
  void requireClient() {
    if (isAbandoned.getAsBoolean()) {
      throw new CommandException(RequestLimits.TIMEOUT);
    }
  }

  /** Blocks until it has run work on the rows that it holds, which ends early at its limits. */
  <T> T compute(Function<RequestLimits, T> work) {
    long[] yieldedNanos = {System.nanoTime()};
    RequestLimits limits =
        new RequestLimits(() -> yieldingNanoTime(yieldedNanos), deadlineNanos, memory::add);
    return Computation.call(
        memory.bytes(),
        () -> {
          requireClient();
          return work.apply(limits);
        });
  }

  @SuppressWarnings("ThreadPriorityCheck") // only a yield unmounts a busy virtual thread
  private long yieldingNanoTime(long[] yieldedNanos) {
    requireClient();
    long nowNanos = System.nanoTime();
    if (nowNanos - yieldedNanos[0] > TIME_SLICE_NANOS) {
      Thread.yield();
      yieldedNanos[0] = System.nanoTime();
    }
    return nowNanos;
  }
}
