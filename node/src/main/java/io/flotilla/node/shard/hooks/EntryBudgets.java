package io.flotilla.node.shard.hooks;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.log.EntryBudget;

/** Computes the resource budgets of a shard's commands. Called once per batch; never blocks. */
public interface EntryBudgets {
  /** Budgets for a shard whose nodes have no memory limit. */
  EntryBudgets UNLIMITED = fixed(EntryBudget.UNLIMITED);

  /**
   * The budget of the shard's next batch, based on the voter with the least free memory.
   * Thread-safe.
   */
  EntryBudget forBatch(GroupId shard);

  /** The memory that one read on this node may use for its reply. Called on the shard loop. */
  long readBytes();

  /** The same budget for every batch and every read. */
  static EntryBudgets fixed(EntryBudget budget) {
    return new EntryBudgets() {
      @Override
      public EntryBudget forBatch(GroupId shard) {
        return budget;
      }

      @Override
      public long readBytes() {
        return budget.replyBytes();
      }
    };
  }
}
