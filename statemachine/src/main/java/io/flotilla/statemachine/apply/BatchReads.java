package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.log.EntryBudget;

/**
 * Limits the reads that the leader answers between the writes of one batch. They are not in the
 * log, so nothing that replicas agree on may depend on them.
 *
 * <p>Once they have used their share, a further read is deferred. One that cannot be, because a
 * write of its connection follows, gets only the memory that the earlier reads have left.
 */
final class BatchReads {
  /** Enough for an ordinary value, and little even in each item of a full batch. */
  private static final long MIN_READ_BYTES = 2048;

  private long limitBytes = Long.MAX_VALUE;
  private long copiedBytes;
  private long replyBytes;
  private long steps;

  /** Sets the memory that one read may take. */
  void limit(long bytes) {
    limitBytes = bytes;
  }

  /** The memory that a read outside of a batch may take. */
  long limitBytes() {
    return limitBytes;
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

  void charge(Execution.ReadCost cost) {
    copiedBytes += cost.copiedBytes;
    replyBytes += cost.replyBytes;
    steps += cost.steps;
  }

  boolean isExhausted() {
    return replyBytes > limitBytes / EntryBudget.SHARED_FRACTION || steps > EntryBudget.USUAL_STEPS;
  }
}
