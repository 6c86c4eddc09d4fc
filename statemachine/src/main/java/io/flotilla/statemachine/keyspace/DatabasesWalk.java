package io.flotilla.statemachine.keyspace;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;

/**
 * The {@link KeyspaceWalk}s of several databases, started at one point in time with one visitor.
 *
 * <p>Steps advance one walk after another, so only one large value is in progress at a time. Writes
 * can still make any of the walks visit a range.
 *
 * <p><b>Memory.</b> A walk retains deleted and overwritten data until it has emitted it. That takes
 * additional memory only to the extent that the current and the retained data together exceed the
 * peak of the current data, so deletes and flushes alone take none. Beyond {@link
 * #ALLOWANCE_BYTES}, a write that adds to the excess advances the walk by {@link #WORK_FACTOR}
 * times as much. The walk thus ends before the excess reaches about that fraction of the data, and
 * a small write never waits for a whole large value.
 */
public final class DatabasesWalk {
  private static final long ALLOWANCE_BYTES = 4 << 20;
  private static final int WORK_FACTOR = 16;

  private final Queue<KeyspaceWalk> walks;
  private final SharedKeyspaceState shared;
  private long peakDataBytes;

  /** The excess for which writes have already advanced the walk. */
  private long handledExcessBytes;

  DatabasesWalk(List<KeyspaceWalk> walks, SharedKeyspaceState shared) {
    this.walks = new ArrayDeque<>(walks);
    this.shared = shared;
    this.peakDataBytes = shared.dataBytes();
  }

  /** See {@link KeyspaceWalk#step}. */
  public boolean step(int byteBudget) {
    if (!walks.isEmpty() && !walks.element().step(byteBudget)) {
      walks.remove();
    }
    if (walks.isEmpty()) {
      close();
    }
    handledExcessBytes = Math.min(handledExcessBytes, excessBytes());
    return !walks.isEmpty();
  }

  /**
   * Advances the walk if it retains too much. Called within writes, because a single script can
   * replace all data. That is safe, since the walk has already visited every range that is being
   * changed.
   */
  void limitMemory() {
    peakDataBytes = Math.max(peakDataBytes, shared.dataBytes());
    long excess = excessBytes();
    long work = WORK_FACTOR * (excess - handledExcessBytes);
    while (work > 0 && excess > 0 && !walks.isEmpty()) {
      work -= walks.element().advance();
      if (walks.element().isDone()) {
        walks.remove();
      }
      excess = excessBytes();
    }
    handledExcessBytes = excess;
  }

  private long excessBytes() {
    long bytes = shared.dataBytes();
    for (KeyspaceWalk walk : walks) {
      bytes += walk.retainedBytes();
    }
    return Math.max(0, bytes - peakDataBytes - ALLOWANCE_BYTES);
  }

  /** Ends the walk, finished or not. */
  public void close() {
    walks.forEach(KeyspaceWalk::close);
    walks.clear();
    shared.walks.remove(this);
  }
}
