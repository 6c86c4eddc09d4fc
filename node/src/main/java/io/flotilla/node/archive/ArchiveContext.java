package io.flotilla.node.archive;

import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.timing.MajorityClock;
import java.time.Duration;

/**
 * What all of a node's archiving shares.
 *
 * @param addressHash of this node's advertised peer address
 * @param release the version of this node
 */
public record ArchiveContext(
    ArchiveCluster cluster,
    String nodeId,
    int addressHash,
    String release,
    Clocks clocks,
    ArchiveCounters counters,
    MajorityClock majority) {
  long nanoTime() {
    return clocks.nanoTime().getAsLong();
  }

  long nanosSince(long earlierNanos) {
    return Math.max(0, nanoTime() - earlierNanos);
  }

  boolean hasElapsed(Duration time, long sinceNanos) {
    return nanosSince(sinceNanos) >= time.toNanos();
  }

  /** The time by the majority of the nodes' clocks. */
  long nowMillis() {
    return majority.nowMillis();
  }
}
