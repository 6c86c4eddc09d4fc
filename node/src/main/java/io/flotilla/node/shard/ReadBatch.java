package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Reads of one shard that run together once the shard has applied their read index.
 *
 * <p>Either the shard loop runs the batch or the deadline check fails it; {@link #claim} picks the
 * winner.
 */
final class ReadBatch {
  /** Read index for reads that need not wait. */
  static final long ANY_INDEX = Long.MIN_VALUE;

  final List<BatchSlice> slices;

  /** The index that must be applied first. */
  final long readIndex;

  final long deadlineNanos;

  /**
   * Whether keys expire by the leader's time; otherwise by the replicated clock, as on a follower.
   */
  final boolean byLeaderTime;

  /**
   * The time that the replicated clock must reach, for reads that wait for it. Accessed only on the
   * shard loop.
   */
  long nowMillis;

  private final AtomicBoolean claimed = new AtomicBoolean();

  ReadBatch(List<BatchSlice> slices, long readIndex, long deadlineNanos, boolean byLeaderTime) {
    this.slices = slices;
    this.readIndex = readIndex;
    this.deadlineNanos = deadlineNanos;
    this.byLeaderTime = byLeaderTime;
  }

  /** Returns true for the first caller only, which must then set the batch's outcome. */
  boolean claim() {
    return claimed.compareAndSet(false, true);
  }

  boolean isClaimed() {
    return claimed.get();
  }

  boolean mayBeSlow() {
    for (BatchSlice slice : slices) {
      if (slice.mayBeSlow || slice.hasSteps) {
        return true;
      }
    }
    return false;
  }

  int count() {
    int count = 0;
    for (BatchSlice slice : slices) {
      count += slice.count;
    }
    return count;
  }

  /** Fails all reads. Only for the caller that claimed the batch. */
  void fail(Failure cause) {
    for (BatchSlice slice : slices) {
      slice.setOutcome(cause);
    }
    deliver();
  }

  /** Delivers the slices' outcomes to their event loops. */
  void deliver() {
    for (BatchSlice slice : slices) {
      slice.deliver();
    }
  }

  /** Merges a slice into the one from the same batcher, or appends it to the list. */
  static void merge(List<BatchSlice> slices, BatchSlice added) {
    for (int i = slices.size() - 1; i >= 0; i--) {
      BatchSlice slice = slices.get(i);
      if (slice.batcher == added.batcher) {
        slice.addAll(added);
        return;
      }
    }
    slices.add(added);
  }
}
