package io.flotilla.search.match;

import io.flotilla.search.document.DocumentReader;
import io.flotilla.search.document.Layout;
import io.flotilla.search.document.TextNorm;
import java.io.IOException;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.search.CollectionStatistics;
import org.apache.lucene.search.TermStatistics;

/**
 * Computes the scores of one search from given statistics. Lucene's statistics of the shard are
 * never used: a term's rarity reaches this similarity as a part of its boost.
 */
public final class Scores extends TextNorm {
  static final Scores NONE = new Scores(Scoring.NONE, new long[0], false);

  private static final double K1 = 1.2;
  private static final double B = 0.75;

  /** Turns the sum of a document's clauses into its score. Documents must ascend. */
  interface Segment {
    double of(float sum, DocumentReader document) throws IOException;
  }

  private final Scoring scoring;
  private final Scoring.Formula formula;
  private final boolean isLevel5;
  private final IdentityHashMap<TextTerm, Double> rarities = new IdentityHashMap<>();
  private final Map<String, Double> meanWords = new HashMap<>();

  /**
   * Prepares the scores.
   *
   * @param isLevel5 whether to score like the nodes of that level, which rank no patterns and omit
   *     BM25's factor k1 + 1
   */
  public Scores(Scoring scoring, long[] statistics, boolean isLevel5) {
    this.scoring = scoring;
    this.formula = scoring.formula();
    this.isLevel5 = isLevel5;
    for (int i = 0; statistics.length > 0 && i < scoring.fields().size(); i++) {
      meanWords.put(
          Layout.name(scoring.fields().get(i)),
          Math.max(1.0, (double) statistics[2 + 2 * i] / Math.max(1, statistics[1 + 2 * i])));
    }
    for (int i = 0; i < scoring.terms().size(); i++) {
      double all = Math.max(1, statistics[0]);
      double with = Math.clamp((double) statistics[scoring.firstTerm() + i], 1, all);
      rarities.put(
          scoring.terms().get(i),
          formula.isBm25()
              ? StrictMath.log(1 + (all - with + 0.5) / (with + 0.5))
              : StrictMath.log(1 + all / with) / StrictMath.log(2));
    }
  }

  /** A term's inverse document frequency, or 1 if it has none. */
  double rarity(TextTerm term) {
    return rarities.getOrDefault(term, 1.0);
  }

  /** Whether a union has the score of its best clause, instead of their sum. */
  boolean takesBestAlternative() {
    return formula == Scoring.Formula.DISMAX;
  }

  boolean ranksPatterns() {
    return !isLevel5;
  }

  boolean scoresOnlyText() {
    return scoring.scoresOnlyText();
  }

  @Override
  public SimScorer scorer(float boost, CollectionStatistics field, TermStatistics... terms) {
    double perWord = K1 * B / meanWords.getOrDefault(field.field(), 1.0);
    double weight = isLevel5 ? boost : boost * (K1 + 1);
    boolean saturates = formula.isBm25();
    return new SimScorer() {
      @Override
      public float score(float frequency, long norm) {
        return saturates
            ? (float) (weight * frequency / (frequency + K1 * (1 - B) + perWord * words(norm)))
            : boost * frequency;
      }
    };
  }

  Segment in(LeafReader segment) throws IOException {
    return switch (formula) {
      case BM25STD, BM25STD_NORM -> (sum, document) -> sum * document.scoreFactor();
      case BM25STD_TANH ->
          (sum, document) -> StrictMath.tanh(sum * document.scoreFactor() / scoring.tanhFactor());
      case TFIDF, TFIDF_DOCNORM -> {
        SegmentNorms norms = new SegmentNorms(segment, scoring.fields());
        yield (sum, document) -> sum * document.scoreFactor() / divisor(norms, document.doc());
      }
      case DISMAX -> (sum, document) -> sum;
      case DOCSCORE -> (sum, document) -> document.scoreFactor();
      case HAMMING -> (sum, document) -> 0;
    };
  }

  /** The document's highest frequency or its length, with the weights of the fields. */
  private double divisor(SegmentNorms norms, int doc) throws IOException {
    double divisor = 0;
    for (int i = 0; i < scoring.fields().size(); i++) {
      double weight = scoring.fields().get(i).weight();
      long norm = norms.of(i, doc);
      divisor =
          formula == Scoring.Formula.TFIDF
              ? Math.max(divisor, weight * maxFrequency(norm))
              : divisor + weight * words(norm);
    }
    return divisor > 0 ? divisor : 1;
  }
}
