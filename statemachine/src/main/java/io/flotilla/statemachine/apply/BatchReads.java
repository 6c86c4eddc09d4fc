package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.log.EntryBudget;

/**
 * Limits the reads that the leader executes between the writes of one batch. They are not in the
 * log, so replicated state must not depend on them.
 *
 * <p>Once they have used their quota, further reads are deferred. A read that cannot be deferred,
 * because a write from its connection follows, gets only the memory that the earlier reads left.
 */
final class BatchReads {
  /** Enough for an ordinary value, yet small even if every item of a full batch uses it. */
  private static final long MIN_READ_BYTES = 2048;

  private long limitBytes = Long.MAX_VALUE;
  private long copiedBytes;
  private long replyBytes;
  private long steps;

  /** Sets the memory that one read may take. */
  void limit(long bytes) {
    limitBytes = bytes;
  }

  void beginBatch() {
    copiedBytes = 0;
    replyBytes = 0;
    steps = 0;
  }

  /** The memory that the batch's next read may take. */
  long nextLimitBytes() {
    long overdrawn = Math.max(0, copiedBytes - limitBytes / EntryBudget.SHARED_FRACTION);
    return Math.max(MIN_READ_BYTES, limitBytes - overdrawn);
  }

  void charge(CommandExecutor.ReadCost cost) {
    copiedBytes += cost.copiedBytes;
    replyBytes += cost.replyBytes;
    steps += cost.steps;
  }

  boolean isExhausted() {
    return replyBytes > limitBytes / EntryBudget.SHARED_FRACTION
        || steps > EntryBudget.DEFAULT_STEPS;
  }
}
