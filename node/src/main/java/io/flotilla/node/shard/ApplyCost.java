package io.flotilla.node.shard;

import static io.flotilla.node.consensus.ReplicatedStateMachine.UNBOUNDED_COST;

/**
 * Bounds the work of a batch from its commands alone; see {@code ReplicatedStateMachine.applyCost}.
 */
final class ApplyCost {
  /** Copying this many bytes, or handling this many arguments, costs about as much as a command. */
  private static final int BYTES_PER_UNIT = 1024;

  private static final int ARGUMENTS_PER_UNIT = 4;

  private ApplyCost() {}

  static int of(WriteBatch batch) {
    long cost = 0;
    for (BatchSlice slice : batch.slices) {
      if (slice.mayBeSlow || slice.hasSteps) {
        return UNBOUNDED_COST;
      }
      for (int i = 0; i < slice.count; i++) {
        Request request = slice.requests[i];
        if (request.chunkedId != 0 || !request.command().hasBoundedCost(request.argv())) {
          return UNBOUNDED_COST;
        }
        cost += 1 + request.argv().length / ARGUMENTS_PER_UNIT;
      }
    }
    return (int) Math.min(UNBOUNDED_COST, cost + batch.entryBytes / BYTES_PER_UNIT);
  }
}
