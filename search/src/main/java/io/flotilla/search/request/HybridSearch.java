package io.flotilla.search.request;

import io.flotilla.search.aggregate.Fusion;
import io.flotilla.search.aggregate.PipelineParser;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.query.HybridParser;
import io.flotilla.search.query.HybridQuery;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** FT.HYBRID. It exists only from level 6 on, so it always defers content. */
record HybridSearch(IndexDefinition definition, Scoring scoring, Fusion plan, long timeoutMillis)
    implements PlannedRequest {
  /**
   * Clients set a few milliseconds, after which Redis returns a partial result. Waiting for the
   * index and the other shards would turn those into errors.
   */
  private static final long MIN_TIMEOUT_MILLIS = 1000;

  static HybridSearch parse(
      IndexDefinition definition, ArgumentCursor in, QueryOptions options, Budget budget) {
    HybridParser searches = new HybridParser(in, options);
    PipelineParser steps = new PipelineParser(definition, options::parameter, budget);
    boolean sorts = false;
    boolean noSort = false;
    while (in.hasNext()) {
      String option = in.nextOption();
      sorts |= option.equals("SORTBY");
      switch (option) {
        case "COMBINE" -> searches.parseCombination(in);
        case "NOSORT" -> noSort = true;
        case "WITHCURSOR" -> throw SearchErrors.unsupported("WITHCURSOR in FT.HYBRID");
        default -> {
          if (!steps.parse(option, in)) {
            options.parse(option, in);
          }
        }
      }
    }
    if (sorts && noSort) {
      throw new CommandException(new Reply.Error("NOSORT is not allowed with SORTBY"));
    }
    HybridQuery query = searches.build();
    return new HybridSearch(
        definition,
        query.scoring(),
        steps.build(query),
        Math.max(MIN_TIMEOUT_MILLIS, options.timeoutMillis()));
  }

  @Override
  public Reply reply(long total, List<Reply> rows, boolean resp3, RequestLimits limits) {
    return new MapReply()
        .put("total_results", total)
        .put("results", Reply.array(rows))
        .put("warnings", Reply.EMPTY_ARRAY)
        .put("execution_time", new Reply.Double(elapsedMillis(limits)))
        .build();
  }

  private double elapsedMillis(RequestLimits limits) {
    return timeoutMillis - (limits.deadlineNanos() - limits.nanoTime().getAsLong()) / 1e6;
  }
}
