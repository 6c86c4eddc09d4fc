package io.flotilla.node.proposal;

import java.util.ArrayDeque;
import java.util.Queue;

/**
 * One connection's reads that may run, but wait for their turn or for room for their replies. Its
 * later reads of the shard queue up behind them. On the shard's loop.
 */
final class PausedReads {
  final ShardStrand strand;
  final Queue<Request> reads = new ArrayDeque<>();

  /** See {@link ReadBatch#byLeaderTime}. */
  boolean byLeaderTime;

  PausedReads(ShardStrand strand) {
    this.strand = strand;
  }
}
