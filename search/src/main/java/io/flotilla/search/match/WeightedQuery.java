package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import java.io.IOException;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreMode;
import org.apache.lucene.search.Weight;

/**
 * Multiplies scores. Unlike with Lucene's boosts, the product of nested weights cannot overflow.
 */
final class WeightedQuery extends SingleUseQuery {
  private static final double MAX_PRODUCT = 1e20;

  private final Query query;
  private final double weight;
  private final Budget budget;

  WeightedQuery(Query query, double weight, Budget budget) {
    this.budget = budget;
    this.query = query;
    this.weight = weight;
  }

  /** Lucene's rewriting of the enclosing clauses checks no deadline itself. */
  @Override
  public Query rewrite(IndexSearcher searcher) {
    budget.work(10);
    return this;
  }

  @Override
  public Weight createWeight(IndexSearcher searcher, ScoreMode mode, float boost)
      throws IOException {
    return searcher
        .rewrite(query)
        .createWeight(searcher, mode, (float) Math.min(boost * weight, MAX_PRODUCT));
  }
}
