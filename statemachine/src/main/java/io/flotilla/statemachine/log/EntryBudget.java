package io.flotilla.statemachine.log;

/**
 * What one batch may use. The leader writes it into the entry, so all replicas decide alike however
 * much memory each of them has. From feature level 3 on.
 *
 * <p>An item (a command, a script or a transaction) that starts has the whole of {@code
 * growthBytes} and {@code replyBytes}, whatever the items before it used. The entry ends once its
 * items together have used an eighth of either, or {@code steps}; the remaining items are deferred.
 *
 * @param freeBytes how much the whole entry may add to the dataset
 * @param growthBytes how much one item may add beyond the size of its own arguments
 * @param replyBytes how much one item may allocate for its reply and for temporary results
 * @param steps the work after which no further item starts; a step is about 10 ns
 */
public record EntryBudget(long freeBytes, long growthBytes, long replyBytes, long steps) {
  private static final long PLENTY = Long.MAX_VALUE / 4;

  /** The budget of an entry that states none. */
  public static final EntryBudget UNLIMITED = new EntryBudget(PLENTY, PLENTY, PLENTY, PLENTY);

  /** The usual {@link #steps}: about 50 ms, after which other entries and reads get their turn. */
  public static final long USUAL_STEPS = 5_000_000;

  /** The part of an item's limits that the items before it may have used. */
  public static final int SHARED_FRACTION = 8;

  /** Clamps each amount, so that sums of them cannot overflow. */
  public EntryBudget {
    freeBytes = Math.clamp(freeBytes, 0, PLENTY);
    growthBytes = Math.clamp(growthBytes, 0, PLENTY);
    replyBytes = Math.clamp(replyBytes, 0, PLENTY);
    steps = Math.clamp(steps, 0, PLENTY);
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
