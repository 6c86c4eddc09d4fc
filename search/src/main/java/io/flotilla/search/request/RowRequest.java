package io.flotilla.search.request;

import io.flotilla.search.common.Budget;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.Scores;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * A request that returns rows of documents: FT.SEARCH, FT.AGGREGATE or FT.HYBRID.
 *
 * <p>From feature level 6 on, it <em>defers</em> their content. The shards select rows, the
 * client's node merges them, and only then is the content of the returned rows read from the same
 * views. See {@link Round}.
 */
public interface RowRequest extends SearchRequest {
  /**
   * A shard's rows.
   *
   * @param documents the numbers of the documents whose content is deferred, in any order
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Selected(Reply result, int[] documents) {}

  /** The index. */
  IndexDefinition definition();

  /** The scorer. */
  Scoring scoring();

  /** Whether the rows outlive the request. */
  default boolean hasCursor() {
    return false;
  }

  /** Selects a shard's rows. Unless it defers, they have their content, as at level 5. */
  Selected select(ShardSearch shard, boolean defers) throws IOException;

  /** Reads the deferred content of a document. */
  Reply content(Hit hit, Budget budget) throws IOException;

  /** Merges the results of {@link #select}. */
  SearchResult merge(List<Reply> parts, boolean defers, boolean resp3, RequestLimits limits);

  @Override
  default SearchResult merge(List<Reply> parts, boolean resp3, RequestLimits limits) {
    return merge(parts, /* defers= */ false, resp3, limits);
  }

  @Override
  default Reply runOnShard(IndexView view, SlotSet excluded, RequestLimits limits)
      throws IOException {
    Budget budget = limits.newBudget();
    Scores scores = new Scores(scoring(), scoring().count(view, budget), /* isLevel5= */ true);
    return select(new ShardSearch(definition(), view, excluded, budget).with(scores), false).result;
  }

  /** Reads the content of documents that {@link #select} found in this view, in ascending order. */
  default Reply fetch(IndexView view, int[] documents, RequestLimits limits) throws IOException {
    Budget budget = limits.newBudget();
    List<Reply> contents = new ArrayList<>();
    new ShardSearch(definition(), view, SlotSet.NONE, budget)
        .revisit(documents, hit -> contents.add(content(hit, budget)));
    return Reply.array(contents);
  }
}
