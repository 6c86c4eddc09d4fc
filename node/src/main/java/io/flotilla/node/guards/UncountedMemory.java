package io.flotilla.node.guards;

/**
 * Estimates the live heap beyond the counted data, without a full collection.
 *
 * <p>The usage after any collection is an upper bound, because it includes garbage. So one low
 * sample lowers the estimate, but high samples raise it only once they are <em>confirmed</em>: no
 * sample was lower from the end of one marking cycle to the end of the second cycle after it. G1
 * finishes a cycle's mixed collections before it starts the next cycle, so everything that was dead
 * at the start of that period has been collected.
 *
 * <p>Not thread-safe.
 */
final class UncountedMemory {
  /** The number of marking cycles that must end before a higher usage is confirmed. */
  static final int CYCLES_TO_CONFIRM = 3;

  /** The usage beyond the counted data at one time, and the minimum counted data since then. */
  private record Sample(long bytes, long minCountedBytes) {
    static final Sample ZERO = new Sample(0, 0);

    Sample min(Sample newer) {
      return bytes < newer.bytes ? this : newer;
    }

    Sample capped(long maxBytes, long countedBytes) {
      return new Sample(Math.min(bytes, maxBytes), Math.min(minCountedBytes, countedBytes));
    }

    Sample minus(long countedBytes, long floorBytes) {
      return new Sample(
          Math.min(bytes, Math.max(floorBytes, bytes - countedBytes)), minCountedBytes);
    }

    long withGrowth(long countedBytes) {
      return bytes + HeapBudgets.maxOverheadBytes(countedBytes - minCountedBytes);
    }
  }

  private Sample latest = Sample.ZERO;
  private Sample confirmed = Sample.ZERO;
  private Sample minSinceLastCycle = Sample.ZERO;
  private Sample minOfPreviousCycle = Sample.ZERO;
  private long countedBytes;
  private long currentBytes;

  /**
   * Records the heap usage after a collection.
   *
   * @param ceilingBytes a usage so close to exhaustion that one cycle and its mixed collections
   *     confirm it
   */
  void collected(CollectionKind kind, long usedBytes, long counted, long ceilingBytes) {
    // The notification is delayed, so the usage may not include data added since the last update.
    latest = new Sample(Math.max(0, usedBytes - counted), Math.min(counted, countedBytes));
    minSinceLastCycle = minSinceLastCycle.min(latest);
    switch (kind) {
      case PARTIAL -> confirmed = confirmed.min(latest);
      case CYCLE -> {
        boolean urgent = counted + minSinceLastCycle.bytes() >= ceilingBytes;
        confirmed = urgent ? minSinceLastCycle : minOfPreviousCycle.min(minSinceLastCycle);
        minOfPreviousCycle = minSinceLastCycle;
        minSinceLastCycle = latest;
      }
      case FULL -> {
        confirmed = latest;
        minOfPreviousCycle = latest;
        minSinceLastCycle = latest;
      }
    }
  }

  /**
   * Records the current usage, including all garbage. It caps the samples, because a collection in
   * the middle of an entry sees data that is counted only when the entry completes.
   */
  void update(long usedBytes, long counted) {
    countedBytes = counted;
    currentBytes = Math.max(0, usedBytes - counted);
    latest = latest.capped(currentBytes, counted);
    confirmed = confirmed.capped(currentBytes, counted);
    minSinceLastCycle = minSinceLastCycle.capped(currentBytes, counted);
    minOfPreviousCycle = minOfPreviousCycle.capped(currentBytes, counted);
  }

  /**
   * Deducts data that was in the heap before it was counted, as a loaded snapshot is.
   *
   * @param floorBytes the amount that was confirmed without that data
   */
  void deduct(long bytes, long floorBytes) {
    latest = latest.minus(bytes, floorBytes);
    confirmed = confirmed.minus(bytes, floorBytes);
    minSinceLastCycle = minSinceLastCycle.minus(bytes, floorBytes);
    minOfPreviousCycle = minOfPreviousCycle.minus(bytes, floorBytes);
  }

  /** Returns the amount that is known not to be collectable. */
  long confirmedBytes() {
    return confirmed.bytes();
  }

  /** Returns the further amount that the last collection left, which is probably garbage. */
  long unconfirmedBytes() {
    return latest.bytes() - confirmed.bytes();
  }

  /** Returns the confirmed amount plus the maximum overhead of the data added since. */
  long maxBytes() {
    return Math.min(
        currentBytes,
        Math.min(confirmed.withGrowth(countedBytes), latest.withGrowth(countedBytes)));
  }
}
