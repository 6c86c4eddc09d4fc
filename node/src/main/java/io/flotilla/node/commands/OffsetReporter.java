package io.flotilla.node.commands;

import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/**
 * Passes a Redis replica's latest acknowledged offset to a receiver that may block. At most one
 * task exists at a time, however many offsets arrive meanwhile. Thread-safe.
 */
final class OffsetReporter {
  private static final long NO_OFFSET = -1;

  private final Executor executor;
  private final LongConsumer receiver;

  /** Stays set while a task waits for the receiver, so that no other starts. */
  private final AtomicLong unreported = new AtomicLong(NO_OFFSET);

  OffsetReporter(Executor executor, LongConsumer receiver) {
    this.executor = executor;
    this.receiver = receiver;
  }

  /** Never blocks. A negative offset is ignored. */
  void add(long offset) {
    if (offset >= 0 && unreported.getAndSet(offset) == NO_OFFSET) {
      executor.execute(this::report);
    }
  }

  private void report() {
    long offset;
    do {
      offset = unreported.get();
      receiver.accept(offset);
    } while (!unreported.compareAndSet(offset, NO_OFFSET));
  }
}
