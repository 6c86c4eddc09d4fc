package io.flotilla.search.match;

import java.io.IOException;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.search.ConstantScoreScorer;
import org.apache.lucene.search.ConstantScoreWeight;
import org.apache.lucene.search.DocIdSetIterator;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.ScoreMode;
import org.apache.lucene.search.ScorerSupplier;
import org.apache.lucene.search.TwoPhaseIterator;
import org.apache.lucene.search.Weight;

/**
 * VECTOR_RANGE. In an intersection, it computes only the distances of the other clauses' matches.
 */
final class VectorRangeQuery extends SingleUseQuery {
  private final VectorTarget target;

  VectorRangeQuery(VectorTarget target) {
    this.target = target;
  }

  @Override
  public Weight createWeight(IndexSearcher searcher, ScoreMode mode, float boost) {
    return new ConstantScoreWeight(this, boost) {
      @Override
      public ScorerSupplier scorerSupplier(LeafReaderContext leaf) throws IOException {
        return new Weight.DefaultScorerSupplier(
            new ConstantScoreScorer(score(), mode, withinRadius(leaf)));
      }

      @Override
      public boolean isCacheable(LeafReaderContext leaf) {
        return false;
      }
    };
  }

  private TwoPhaseIterator withinRadius(LeafReaderContext leaf) throws IOException {
    VectorTarget.Distances distances = target.distances(leaf);
    return new TwoPhaseIterator(DocIdSetIterator.all(leaf.reader().maxDoc())) {
      @Override
      public boolean matches() throws IOException {
        return distances.of(approximation.docID()) <= target.radius();
      }

      @Override
      public float matchCost() {
        return target.vector().length;
      }
    };
  }
}
