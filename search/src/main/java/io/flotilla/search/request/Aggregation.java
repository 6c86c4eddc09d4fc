package io.flotilla.search.request;

import io.flotilla.search.aggregate.Pipeline;
import io.flotilla.search.aggregate.PipelineParser;
import io.flotilla.search.aggregate.ResultRows;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.query.QueryParser;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * FT.AGGREGATE.
 *
 * @param cursor null without WITHCURSOR
 */
record Aggregation(
    IndexDefinition definition,
    Scoring scoring,
    Pipeline pipeline,
    RowCursor.@Nullable Options cursor,
    long timeoutMillis)
    implements RowRequest {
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
  public Selected select(ShardSearch shard, boolean defers) throws IOException {
    IntStream.Builder documents = IntStream.builder();
    Reply part = pipeline.runOnShard(shard, defers ? documents : null);
    return new Selected(part, documents.build().toArray());
  }

  @Override
  public Reply content(Hit hit, Budget budget) throws IOException {
    return pipeline.content(hit, budget);
  }

  @Override
  public SearchResult merge(
      List<Reply> parts, boolean defers, boolean resp3, RequestLimits merging) {
    ResultRows rows = pipeline.merge(parts, merging.newBudget());
    if (cursor != null) {
      return new RowCursor(rows, cursor);
    }
    Page all = new Page(0, rows.size());
    return SearchResult.of(
        rows.documents(all),
        (contents, limits) ->
            ResultsReply.ofRows(rows.total(), rows.print(all, contents, limits.newBudget()), resp3),
        merging);
  }
}
