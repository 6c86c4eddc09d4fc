package io.flotilla.search.request;

import io.flotilla.search.aggregate.Pipeline;
import io.flotilla.search.aggregate.PipelineParser;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.query.QueryParser;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * FT.AGGREGATE.
 *
 * @param cursor null without WITHCURSOR
 */
record Aggregation(
    IndexDefinition definition,
    Pipeline pipeline,
    RowCursor.@Nullable Options cursor,
    long timeoutMillis)
    implements SearchRequest {
  static Aggregation parse(IndexDefinition definition, ArgumentCursor in, Budget budget) {
    String query = in.next();
    QueryOptions options = new QueryOptions(definition, budget);
    PipelineParser steps = new PipelineParser(definition, options::parameter, budget);
    RowCursor.Options cursor = null;
    String scorer = null;
    while (in.hasNext()) {
      String option = in.nextOption();
      if (option.equals("WITHCURSOR")) {
        cursor = RowCursor.Options.parse(in);
      } else if (option.equals("SCORER")) {
        scorer = in.next();
      } else if (!steps.parse(option, in)) {
        options.parse(option, in);
      }
    }
    // redis-py names TFIDF in every aggregation, even if it uses no scores.
    if (scorer != null && steps.addsScores()) {
      QueryOptions.requireSupportedScorer(scorer);
    }
    return new Aggregation(
        definition,
        steps.build(QueryParser.parse(query, options)),
        cursor,
        options.timeoutMillis());
  }

  @Override
  public Reply runOnShard(IndexView view, SlotSet excluded, RequestLimits limits)
      throws IOException {
    return pipeline.runOnShard(new ShardSearch(definition, view, excluded, limits.newBudget()));
  }

  @Override
  public SearchResult merge(List<Reply> parts, boolean resp3, RequestLimits limits) {
    Pipeline.Result result = pipeline.merge(parts, limits.newBudget());
    return cursor == null
        ? new SearchResult.Complete(ResultsReply.ofRows(result.total(), result.rows(), resp3))
        : new RowCursor(result, cursor);
  }
}
