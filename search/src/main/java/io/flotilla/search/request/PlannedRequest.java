package io.flotilla.search.request;

import io.flotilla.search.aggregate.ResultRows;
import io.flotilla.search.aggregate.RowPlan;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;

/** A request whose rows come from a {@link RowPlan}: FT.AGGREGATE or FT.HYBRID. */
interface PlannedRequest extends RowRequest {
  RowPlan plan();

  /** Builds the reply from the printed rows. */
  Reply reply(long total, List<Reply> rows, boolean resp3, RequestLimits limits);

  @Override
  default Selected select(ShardSearch shard, boolean defers) throws IOException {
    IntStream.Builder documents = IntStream.builder();
    return new Selected(plan().runOnShard(shard, defers, documents), documents.build().toArray());
  }

  @Override
  default Reply content(Hit hit, Budget budget) throws IOException {
    return plan().content(hit, budget);
  }

  @Override
  default SearchResult merge(
      List<Reply> parts, boolean defers, boolean resp3, RequestLimits merging) {
    ResultRows rows = plan().merge(parts, merging.newBudget());
    Page all = new Page(0, rows.size());
    return SearchResult.of(
        rows.documents(all),
        (contents, limits) ->
            reply(rows.total(), rows.print(all, contents, limits.newBudget()), resp3, limits),
        merging);
  }
}
