package io.flotilla.node.shard;

import java.util.ArrayDeque;
import java.util.Queue;

/**
 * One connection's reads that are ready to run but are waiting for a read pass, for reply capacity
 * or for locks. The connection's later reads of the shard queue behind them. Confined to the shard
 * loop.
 */
final class PausedReads {
  final ShardStrand strand;
  final Queue<Request> reads = new ArrayDeque<>();

  /** See {@link ReadBatch#byLeaderTime}. */
  boolean byLeaderTime;

  /** Whether a pass has continued with them. */
  boolean hadTurn;

  PausedReads(ShardStrand strand) {
    this.strand = strand;
  }
}
