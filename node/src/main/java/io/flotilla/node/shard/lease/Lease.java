package io.flotilla.node.shard.lease;

import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.hooks.Clocks;
import java.util.concurrent.TimeUnit;

/**
 * An instant on both of this node's clocks, and the term that it had afterward. Once a quorum has
 * confirmed that term, no later leader commits anything while the lease is valid.
 */
public record Lease(long startNanos, long startWallMillis, long term) {
  /** The length of a lease, on the clocks of its holder. */
  static final long MILLIS = 40;

  /**
   * How long other nodes respect a lease, on their monotonic clocks. The margin covers a slew of
   * 10% each way.
   */
  static final long WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(MILLIS * 5 / 4);

  static final long RENEWAL_NANOS = TimeUnit.MILLISECONDS.toNanos(MILLIS / 4);

  /** Reads the clocks, and then the term. */
  static Lease begin(Clocks clocks, ShardLog log) {
    return new Lease(
        clocks.nanoTime().getAsLong(), clocks.wallMillis().getAsLong(), log.currentTerm());
  }

  /** The wall clock counts a host's suspension, during which the monotonic clock stops. */
  boolean isValid(Clocks clocks, ShardLog log) {
    return clocks.nanoTime().getAsLong() - startNanos < TimeUnit.MILLISECONDS.toNanos(MILLIS)
        && Math.abs(clocks.wallMillis().getAsLong() - startWallMillis) < MILLIS
        && log.currentTerm() == term;
  }
}
