package io.flotilla.search.request;

import io.flotilla.search.aggregate.Pipeline;
import io.flotilla.search.aggregate.PipelineParser;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.Selection;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.query.QueryParser;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * FT.AGGREGATE.
 *
 * @param cursor null without WITHCURSOR
 */
record Aggregation(
    IndexDefinition definition,
    Scoring scoring,
    Pipeline plan,
    RowCursor.@Nullable Options cursor,
    long timeoutMillis)
    implements PlannedRequest {
  static Aggregation parse(
      IndexDefinition definition, ArgumentCursor in, QueryOptions options, Budget budget) {
    String query = in.next();
    PipelineParser steps = new PipelineParser(definition, options::parameter, budget);
    RowCursor.Options cursor = null;
    while (in.hasNext()) {
      String option = in.nextOption();
      if (option.equals("WITHCURSOR")) {
        cursor = RowCursor.Options.parse(in);
      } else if (!steps.parse(option, in)) {
        options.parse(option, in);
      }
    }
    Selection selection = QueryParser.parse(query, options);
    Scoring scoring =
        steps.addsScores()
            ? options.scoring(selection.clause(), /* scoresOnlyText= */ false)
            : Scoring.NONE;
    if (scoring.formula() == Scoring.Formula.BM25STD_NORM) {
      // The shards' steps would need the highest score of all shards.
      throw SearchErrors.unsupported("BM25STD.NORM in FT.AGGREGATE");
    }
    return new Aggregation(
        definition, scoring, steps.build(selection), cursor, options.timeoutMillis());
  }

  @Override
  public boolean hasCursor() {
    return cursor != null;
  }

  @Override
  public SearchResult merge(
      List<Reply> parts, boolean defers, boolean resp3, RequestLimits merging) {
    return cursor == null
        ? PlannedRequest.super.merge(parts, defers, resp3, merging)
        : new RowCursor(plan.merge(parts, merging.newBudget()), cursor);
  }

  @Override
  public Reply reply(long total, List<Reply> rows, boolean resp3, RequestLimits limits) {
    return ResultsReply.ofRows(total, rows, resp3);
  }
}
