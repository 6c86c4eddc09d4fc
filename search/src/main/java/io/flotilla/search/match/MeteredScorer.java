package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import java.io.IOException;
import org.apache.lucene.search.DocIdSetIterator;
import org.apache.lucene.search.FilterDocIdSetIterator;
import org.apache.lucene.search.Scorer;
import org.apache.lucene.search.TwoPhaseIterator;
import org.jspecify.annotations.Nullable;

/** Charges each document that a scorer visits to a budget. */
final class MeteredScorer extends Scorer {
  private final Scorer scorer;
  private final @Nullable TwoPhaseIterator twoPhase;
  private final DocIdSetIterator iterator;

  MeteredScorer(Scorer scorer, Budget budget) {
    this(scorer, scorer.twoPhaseIterator(), budget);
  }

  /** Scores the documents that these phases confirm, or all if there are none. */
  MeteredScorer(Scorer scorer, @Nullable TwoPhaseIterator phases, Budget budget) {
    this.scorer = scorer;
    if (phases == null) {
      twoPhase = null;
      iterator = metered(scorer.iterator(), 1, budget);
      return;
    }
    twoPhase =
        new TwoPhaseIterator(
            metered(phases.approximation(), 1L + (int) phases.matchCost(), budget)) {
          @Override
          public boolean matches() throws IOException {
            return phases.matches();
          }

          @Override
          public float matchCost() {
            return phases.matchCost();
          }
        };
    iterator = TwoPhaseIterator.asDocIdSetIterator(twoPhase);
  }

  private static DocIdSetIterator metered(DocIdSetIterator docs, long steps, Budget budget) {
    return new FilterDocIdSetIterator(docs) {
      @Override
      public int nextDoc() throws IOException {
        budget.work(steps);
        return in.nextDoc();
      }

      @Override
      public int advance(int target) throws IOException {
        budget.work(steps);
        return in.advance(target);
      }
    };
  }

  @Override
  public int docID() {
    return iterator.docID();
  }

  @Override
  public DocIdSetIterator iterator() {
    return iterator;
  }

  @Override
  public @Nullable TwoPhaseIterator twoPhaseIterator() {
    return twoPhase;
  }

  @Override
  public float score() throws IOException {
    return scorer.score();
  }

  @Override
  public float getMaxScore(int upTo) {
    return Float.POSITIVE_INFINITY;
  }
}
