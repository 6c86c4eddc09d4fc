package io.flotilla.node.shard;

import io.flotilla.statemachine.apply.BatchItemListener;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Records the execution time of each potentially slow request in a batch, on the leader only.
 * Consecutive timed requests share one clock read. A clock read costs tens of nanoseconds and a GET
 * hundreds, so requests that cannot be slow ({@link Request#mayBeSlow}) count as zero.
 *
 * <p>Confined to the shard loop.
 */
final class CommandTimer implements BatchItemListener {
  private final LongSupplier nanoTime;
  private final List<BatchSlice> slices;
  private int sliceIndex;
  private int position;
  private @Nullable Request running;
  private long startNanos;

  /**
   * Creates the timer as the batch's first request starts. Times nothing if no request can be slow.
   */
  static BatchItemListener of(LongSupplier nanoTime, List<BatchSlice> slices) {
    for (BatchSlice slice : slices) {
      if (slice.mayBeSlow) {
        return new CommandTimer(nanoTime, slices);
      }
    }
    return UNTIMED;
  }

  private CommandTimer(LongSupplier nanoTime, List<BatchSlice> slices) {
    this.nanoTime = nanoTime;
    this.slices = slices;
    this.running = next();
    if (running != null && running.mayBeSlow()) {
      startNanos = nanoTime.getAsLong();
    }
  }

  @Override
  public void itemCompleted() {
    Request finished = running;
    Request following = next();
    boolean timed = finished != null && finished.mayBeSlow();
    if (timed || (following != null && following.mayBeSlow())) {
      long now = nanoTime.getAsLong();
      if (finished != null && timed) {
        finished.executionNanos = now - startNanos;
      }
      startNanos = now;
    }
    running = following;
  }

  private @Nullable Request next() {
    while (sliceIndex < slices.size()) {
      BatchSlice current = slices.get(sliceIndex);
      if (position < current.count) {
        return current.requests[position++];
      }
      sliceIndex++;
      position = 0;
    }
    return null;
  }
}
