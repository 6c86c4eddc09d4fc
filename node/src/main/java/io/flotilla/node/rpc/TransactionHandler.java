package io.flotilla.node.rpc;

import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.TransactionStep;

/** This node's part in transactions across shards. The node must belong to a cluster. */
public interface TransactionHandler {
  /**
   * Returns this node's counters and the shards that it leads.
   *
   * @param linearizable whether to omit the shards whose state a quorum does not confirm as current
   */
  TransactionReport report(boolean linearizable);

  /** Sends an idempotent step to a shard's leader, and returns once it is applied. */
  void applyStep(ShardId shard, TransactionStep step);
}
