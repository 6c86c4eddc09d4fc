package io.flotilla.statemachine.log;

/**
 * Resource limits of one batch. The leader writes them into the entry, so all replicas decide
 * identically regardless of their own memory. From feature level 3 on.
 *
 * <p>An item (a command, a script or a transaction) that starts gets the full {@code growthBytes}
 * and {@code replyBytes}, regardless of what earlier items used. The entry ends once its items
 * together have used an eighth of either, or {@code steps}; the remaining items are deferred.
 *
 * @param freeBytes how much the whole entry may add to the dataset
 * @param growthBytes how much one item may add beyond the size of its own arguments
 * @param replyBytes how much one item may allocate for its reply and for temporary results
 * @param steps the work after which no further item starts; a step is about 10 ns
 */
public record EntryBudget(long freeBytes, long growthBytes, long replyBytes, long steps) {
  private static final long MAX_AMOUNT = Long.MAX_VALUE / 4;

  /** The budget of an entry that specifies none. */
  public static final EntryBudget UNLIMITED =
      new EntryBudget(MAX_AMOUNT, MAX_AMOUNT, MAX_AMOUNT, MAX_AMOUNT);

  /** The default {@link #steps}: about 50 ms, after which other entries and reads can run. */
  public static final long DEFAULT_STEPS = 5_000_000;

  /** The fraction of an item's limits that earlier items may have used. */
  public static final int SHARED_FRACTION = 8;

  /** Clamps each amount, so that sums of them cannot overflow. */
  public EntryBudget {
    freeBytes = Math.clamp(freeBytes, 0, MAX_AMOUNT);
    growthBytes = Math.clamp(growthBytes, 0, MAX_AMOUNT);
    replyBytes = Math.clamp(replyBytes, 0, MAX_AMOUNT);
    steps = Math.clamp(steps, 0, MAX_AMOUNT);
  }

  /** Whether an entry that has used this much starts no further item. */
  public boolean isExhaustedBy(long usedGrowthBytes, long usedReplyBytes, long usedSteps) {
    return usedGrowthBytes > growthBytes / SHARED_FRACTION
        || usedReplyBytes > sharedReplyBytes()
        || usedSteps > steps;
  }

  /** The reply bytes after which no further item starts. */
  public long sharedReplyBytes() {
    return replyBytes / SHARED_FRACTION;
  }
}
