package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import java.io.IOException;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.search.ConstantScoreQuery;
import org.apache.lucene.search.FilterWeight;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.MatchAllDocsQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreMode;
import org.apache.lucene.search.Scorer;
import org.apache.lucene.search.ScorerSupplier;
import org.apache.lucene.search.SynonymQuery;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.search.Weight;
import org.jspecify.annotations.Nullable;

/**
 * Charges a query's memory and every step of its iterators to a budget. An intersection therefore
 * ends at the deadline even while it finds no match.
 */
final class MeteredQuery extends SingleUseQuery {
  /** The weight of a term, and the buffers for reading its postings. */
  static final int TERM_BYTES = 3 << 10;

  private final Query query;
  private final Budget budget;

  MeteredQuery(Query query, Budget budget) {
    this.query = query;
    this.budget = budget;
    budget.hold(TERM_BYTES);
  }

  @Override
  public Query rewrite(IndexSearcher searcher) {
    budget.work(10);
    return this;
  }

  @Override
  public Weight createWeight(IndexSearcher searcher, ScoreMode mode, float boost)
      throws IOException {
    budget.check();
    if (!(query instanceof ConstantScoreQuery
        || query instanceof TermQuery
        || query instanceof SynonymQuery
        || query instanceof MatchAllDocsQuery)) {
      // Ranges and patterns collect their matches in a bit set.
      budget.hold(searcher.getIndexReader().maxDoc() / Byte.SIZE);
    }
    return new FilterWeight(this, searcher.rewrite(query).createWeight(searcher, mode, boost)) {
      @Override
      public @Nullable ScorerSupplier scorerSupplier(LeafReaderContext leaf) throws IOException {
        budget.work(500);
        ScorerSupplier supplier = in.scorerSupplier(leaf);
        return supplier == null ? null : metered(supplier);
      }
    };
  }

  private ScorerSupplier metered(ScorerSupplier supplier) {
    return new ScorerSupplier() {
      @Override
      public Scorer get(long leadCost) throws IOException {
        budget.check();
        return new MeteredScorer(supplier.get(leadCost), budget);
      }

      @Override
      public long cost() {
        budget.work(100);
        return supplier.cost();
      }
    };
  }
}
