package io.flotilla.search.document;

import org.apache.lucene.index.FieldInvertState;
import org.apache.lucene.search.CollectionStatistics;
import org.apache.lucene.search.TermStatistics;
import org.apache.lucene.search.similarities.Similarity;

/**
 * The norm that Lucene stores for each TEXT field of a document. It has three exact numbers instead
 * of Lucene's rounded length.
 *
 * <pre>
 *   gaps between values:20  words:28  highest frequency of a term:16
 * </pre>
 */
public abstract class TextNorm extends Similarity {
  /** The similarity for indexing, which computes no scores. */
  public static final Similarity INDEXING =
      new TextNorm() {
        @Override
        public SimScorer scorer(float boost, CollectionStatistics field, TermStatistics... terms) {
          throw new IllegalStateException("a search must set its own similarity");
        }
      };

  private static final int WORDS_SHIFT = 16;
  private static final int GAPS_SHIFT = 44;
  private static final int MAX_FREQUENCY = (1 << WORDS_SHIFT) - 1;
  private static final int MAX_WORDS = (1 << (GAPS_SHIFT - WORDS_SHIFT)) - 1;
  private static final int MAX_GAPS = (1 << (Long.SIZE - 1 - GAPS_SHIFT)) - 1;

  @Override
  public final long computeNorm(FieldInvertState state) {
    long words = Math.min(state.getLength() - state.getNumOverlap(), MAX_WORDS);
    long gaps = Math.clamp(state.getPosition() + 1L - words, 0, MAX_GAPS);
    return gaps << GAPS_SHIFT
        | words << WORDS_SHIFT
        | Math.min(state.getMaxTermFrequency(), MAX_FREQUENCY);
  }

  /** The number of words, without stop words and stems. */
  public static int words(long norm) {
    return (int) (norm >>> WORDS_SHIFT) & MAX_WORDS;
  }

  /** The position after the last word. */
  public static int end(long norm) {
    return words(norm) + (int) (norm >>> GAPS_SHIFT);
  }

  /** The number of times that the most frequent term occurs. */
  public static int maxFrequency(long norm) {
    return (int) norm & MAX_FREQUENCY;
  }
}
