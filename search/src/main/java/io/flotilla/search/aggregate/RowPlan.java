package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import java.util.function.IntConsumer;

/** The steps of a request, divided between the shards and the client's node. Immutable. */
public abstract sealed class RowPlan permits Pipeline, Fusion {
  final Columns columns;

  RowPlan(Columns columns) {
    this.columns = columns;
  }

  /**
   * Returns one shard's part.
   *
   * @param defers whether the rows may leave out their content
   * @param deferred receives the documents of the rows that do
   */
  public abstract Reply runOnShard(ShardSearch shard, boolean defers, IntConsumer deferred)
      throws IOException;

  /** Merges the shards' parts, and runs the remaining steps. */
  public abstract ResultRows merge(List<Reply> parts, Budget budget);

  /** Reads the columns that no step uses. */
  public Reply content(Hit hit, Budget budget) throws IOException {
    return columns.content(hit, budget);
  }
}
