package io.flotilla.search.request;

import io.flotilla.search.aggregate.Fusion;
import io.flotilla.search.aggregate.PipelineParser;
import io.flotilla.search.aggregate.ResultRows;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.query.HybridParser;
import io.flotilla.search.query.HybridQuery;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;

/** FT.HYBRID. It exists only from level 6 on, so it always defers content. */
record HybridSearch(IndexDefinition definition, Scoring scoring, Fusion fusion, long timeoutMillis)
    implements RowRequest {
  /**
   * Clients set a few milliseconds, after which Redis returns a partial result. Waiting for the
   * index and the other shards would turn those into errors.
   */
  private static final long MIN_TIMEOUT_MILLIS = 1000;

  static HybridSearch parse(
      IndexDefinition definition, ArgumentCursor in, QueryOptions options, Budget budget) {
    HybridParser searches = new HybridParser(in, options);
    PipelineParser steps = new PipelineParser(definition, options::parameter, budget);
    while (in.hasNext()) {
      String option = in.nextOption();
      switch (option) {
        case "COMBINE" -> searches.parseCombination(in);
        case "NOSORT" -> {}
        case "WITHCURSOR" -> throw SearchErrors.unsupported("WITHCURSOR in FT.HYBRID");
        default -> {
          if (!steps.parse(option, in)) {
            options.parse(option, in);
          }
        }
      }
    }
    HybridQuery query = searches.build();
    return new HybridSearch(
        definition,
        query.scoring(),
        steps.build(query),
        Math.max(MIN_TIMEOUT_MILLIS, options.timeoutMillis()));
  }

  @Override
  public Selected select(ShardSearch shard, boolean defers) throws IOException {
    IntStream.Builder documents = IntStream.builder();
    return new Selected(fusion.runOnShard(shard, documents), documents.build().toArray());
  }

  @Override
  public Reply content(Hit hit, Budget budget) throws IOException {
    return fusion.content(hit, budget);
  }

  @Override
  public SearchResult merge(
      List<Reply> parts, boolean defers, boolean resp3, RequestLimits merging) {
    ResultRows rows = fusion.merge(parts, merging.newBudget());
    Page all = new Page(0, rows.size());
    return new SearchResult.Deferred(
        rows.documents(all),
        (contents, limits) ->
            new MapReply()
                .put("total_results", rows.total())
                .put("results", Reply.array(rows.print(all, contents, limits.newBudget())))
                .put("warnings", Reply.EMPTY_ARRAY)
                .put("execution_time", new Reply.Double(elapsedMillis(limits)))
                .build());
  }

  private double elapsedMillis(RequestLimits limits) {
    return timeoutMillis - (limits.deadlineNanos() - limits.nanoTime().getAsLong()) / 1e6;
  }
}
