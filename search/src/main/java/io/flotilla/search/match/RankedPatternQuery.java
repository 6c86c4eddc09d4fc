package io.flotilla.search.match;

import static org.apache.lucene.search.DocIdSetIterator.NO_MORE_DOCS;

import java.io.IOException;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.NumericDocValues;
import org.apache.lucene.index.PostingsEnum;
import org.apache.lucene.index.TermsEnum;
import org.apache.lucene.search.CollectionStatistics;
import org.apache.lucene.search.DocIdSetIterator;
import org.apache.lucene.search.FilterWeight;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.ScoreMode;
import org.apache.lucene.search.Scorer;
import org.apache.lucene.search.ScorerSupplier;
import org.apache.lucene.search.Weight;
import org.apache.lucene.search.similarities.Similarity;
import org.apache.lucene.util.BitSetIterator;
import org.apache.lucene.util.FixedBitSet;
import org.jspecify.annotations.Nullable;

/**
 * Scores a pattern as one word, whose frequency is that of all its terms. Lucene's scoring rewrites
 * instead truncate the terms, or keep a reader open for each.
 */
final class RankedPatternQuery extends SingleUseQuery {
  private static final int MAX_FREQUENCY = 255;

  private final PatternQuery pattern;

  RankedPatternQuery(PatternQuery pattern) {
    this.pattern = pattern;
  }

  @Override
  public Weight createWeight(IndexSearcher searcher, ScoreMode mode, float boost)
      throws IOException {
    Weight unscored =
        searcher.rewrite(pattern).createWeight(searcher, ScoreMode.COMPLETE_NO_SCORES, boost);
    CollectionStatistics field =
        mode.needsScores() ? searcher.collectionStatistics(pattern.getField()) : null;
    if (field == null) {
      return unscored;
    }
    Similarity.SimScorer similarity = searcher.getSimilarity().scorer(boost, field);
    pattern.budget.hold(
        searcher.getLeafContexts().stream()
            .mapToInt(leaf -> leaf.reader().maxDoc())
            .max()
            .orElse(0));
    return new FilterWeight(this, unscored) {
      @Override
      public ScorerSupplier scorerSupplier(LeafReaderContext leaf) throws IOException {
        return new Weight.DefaultScorerSupplier(new Matches(leaf.reader(), similarity));
      }
    };
  }

  private final class Matches extends Scorer {
    private final Similarity.SimScorer similarity;
    private final @Nullable NumericDocValues norms;
    private final byte[] frequencies;
    private final FixedBitSet matches;
    private final DocIdSetIterator docs;
    private @Nullable PostingsEnum postings;

    Matches(LeafReader segment, Similarity.SimScorer similarity) throws IOException {
      this.similarity = similarity;
      norms = segment.getNormValues(pattern.getField());
      frequencies = new byte[segment.maxDoc()];
      matches = new FixedBitSet(segment.maxDoc());
      pattern.forEach(segment, this::add);
      docs = new BitSetIterator(matches, matches.cardinality());
    }

    private void add(TermsEnum term) throws IOException {
      pattern.budget.work(term.docFreq());
      postings = term.postings(postings, PostingsEnum.FREQS);
      for (int doc = postings.nextDoc(); doc != NO_MORE_DOCS; doc = postings.nextDoc()) {
        matches.set(doc);
        frequencies[doc] = (byte) Math.min(MAX_FREQUENCY, frequency(doc) + postings.freq());
      }
    }

    private int frequency(int doc) {
      return Byte.toUnsignedInt(frequencies[doc]);
    }

    @Override
    public int docID() {
      return docs.docID();
    }

    @Override
    public DocIdSetIterator iterator() {
      return docs;
    }

    @Override
    public float score() throws IOException {
      return similarity.score((float) frequency(docID()), SegmentNorms.of(norms, docID()));
    }

    @Override
    public float getMaxScore(int upTo) {
      return Float.POSITIVE_INFINITY;
    }
  }
}
