package io.flotilla.node.proposal;

import io.flotilla.statemachine.log.EntryBudget;

/** Works out what a shard's commands may use. Called once for each batch; never blocks. */
public interface EntryBudgets {
  /** For a shard whose nodes have no limit on memory. */
  EntryBudgets UNLIMITED = fixed(EntryBudget.UNLIMITED);

  /** The budget of the shard's next batch, by the voter with the least free memory. Any thread. */
  EntryBudget forBatch(GroupId shard);

  /** The memory that one read on this node may take for its reply. On the shard's loop. */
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
