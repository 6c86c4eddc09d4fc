package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.document.Layout;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.IndexDefinition;
import java.io.IOException;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.lucene.index.LeafReaderContext;

/**
 * The scorer of a query, and the statistics that it needs. Immutable.
 *
 * <p>The statistics are counts that can be added across shards: the documents; the documents and
 * the words of each TEXT field; and the documents of each term. They include deleted documents
 * until a merge removes those.
 *
 * @param fields the index's searchable TEXT fields
 * @param scoresOnlyText whether other clauses add nothing to a score, instead of 1
 */
public record Scoring(
    Formula formula,
    double tanhFactor,
    List<FieldDefinition> fields,
    List<TextTerm> terms,
    boolean scoresOnlyText) {
  /** For a request without scores. */
  public static final Scoring NONE = new Scoring(Formula.BM25STD, 1, List.of(), List.of(), false);

  /** Redis's scorers. */
  public enum Formula {
    BM25STD,
    BM25STD_NORM,
    BM25STD_TANH,
    TFIDF,
    TFIDF_DOCNORM,
    DISMAX,
    DOCSCORE,
    /** Compares with the query's payload, which no query has. */
    HAMMING;

    /** Parses the argument of SCORER. */
    public static Formula parse(String name) {
      for (Formula formula : values()) {
        if (formula.name().replace('_', '.').equalsIgnoreCase(name)) {
          return formula;
        }
      }
      if (name.equalsIgnoreCase("BM25")) {
        return BM25STD;
      }
      throw SearchErrors.unsupported("SCORER " + SearchErrors.quoted(name));
    }

    boolean isBm25() {
      return this == BM25STD || this == BM25STD_NORM || this == BM25STD_TANH;
    }

    boolean isTfIdf() {
      return this == TFIDF || this == TFIDF_DOCNORM;
    }
  }

  /** Scores the matches of a clause. */
  public static Scoring of(
      Formula formula,
      double tanhFactor,
      IndexDefinition definition,
      Clause clause,
      boolean scoresOnlyText) {
    return new Scoring(
        formula,
        tanhFactor,
        TextTerm.searchable(definition.fields()),
        formula.isBm25() || formula.isTfIdf() ? clause.terms() : List.of(),
        scoresOnlyText);
  }

  /** The last step of a score, which needs the highest one of all shards. */
  public double normalize(double score, double highest) {
    return formula == Formula.BM25STD_NORM && highest > 0 ? score / highest : score;
  }

  /** Identifies each of the statistics, apart from collisions. Empty if it needs none. */
  public long[] statisticKeys() {
    return terms.isEmpty()
        ? new long[0]
        : LongStream.concat(
                LongStream.range(0, firstTerm()),
                terms.stream()
                    .mapToLong(term -> (long) term.contentHash() << Integer.SIZE | 1 << 16))
            .toArray();
  }

  int firstTerm() {
    return 1 + 2 * fields.size();
  }

  /** Counts one shard's statistics. */
  public long[] count(IndexView view, Budget budget) throws IOException {
    if (terms.isEmpty()) {
      return new long[0];
    }
    long[] counts = new long[firstTerm() + terms.size()];
    for (LeafReaderContext leaf : view.leaves()) {
      counts[0] += leaf.reader().maxDoc();
      for (int i = 0; i < fields.size(); i++) {
        budget.work(10);
        String name = Layout.name(fields.get(i));
        counts[1 + 2 * i] += leaf.reader().getDocCount(name);
        counts[2 + 2 * i] += SegmentNorms.countWords(leaf.reader(), name, budget);
      }
    }
    for (int i = 0; i < terms.size(); i++) {
      counts[firstTerm() + i] = terms.get(i).countDocuments(view, budget);
    }
    return counts;
  }
}
