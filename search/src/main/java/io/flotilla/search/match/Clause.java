package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import java.util.List;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.BooleanClause.Occur;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.ConstantScoreQuery;
import org.apache.lucene.search.MatchAllDocsQuery;
import org.apache.lucene.search.MatchNoDocsQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.TermQuery;

/** A part of a parsed query. Immutable. */
@FunctionalInterface
public interface Clause {
  /** Matches every document. */
  Clause ALL = leaf(budget -> MatchAllDocsQuery.INSTANCE);

  /** Matches no document. */
  Clause NONE = budget -> MatchNoDocsQuery.INSTANCE;

  /** A stop word. Enclosing clauses omit it, and it matches nothing if it is the whole query. */
  Clause OMITTED = budget -> new MatchNoDocsQuery("stop words");

  /** Builds the Lucene query for one search. */
  Query toQuery(Budget budget);

  /** Charges a clause that has no inner clauses to the budget. */
  static Clause leaf(Clause clause) {
    return budget -> new MeteredQuery(clause.toQuery(budget), budget);
  }

  /** Matches a term, with a score of 1. */
  static Clause term(Term term) {
    return leaf(budget -> new ConstantScoreQuery(new TermQuery(term)));
  }

  /** The intersection. */
  static Clause and(List<Clause> clauses) {
    return combine(clauses, Occur.MUST);
  }

  /** The union. */
  static Clause or(List<Clause> clauses) {
    return combine(clauses, Occur.SHOULD);
  }

  /** The complement, with a score of 0. */
  default Clause negated() {
    return withAll(Occur.MUST_NOT);
  }

  /** Matches every document, and gives a score only to the matches of this clause. */
  default Clause optional() {
    return withAll(Occur.SHOULD);
  }

  /** Multiplies the scores. */
  default Clause weighted(double weight) {
    return weight == 1 || equals(OMITTED)
        ? this
        : budget -> new WeightedQuery(toQuery(budget), weight);
  }

  private Clause withAll(Occur occur) {
    return equals(OMITTED)
        ? this
        : budget ->
            new BooleanQuery.Builder()
                .add(ALL.toQuery(budget), Occur.FILTER)
                .add(toQuery(budget), occur)
                .build();
  }

  private static Clause combine(List<Clause> clauses, Occur occur) {
    List<Clause> kept = clauses.stream().filter(clause -> !clause.equals(OMITTED)).toList();
    if (kept.size() <= 1) {
      return kept.isEmpty() ? OMITTED : kept.getFirst();
    }
    return budget -> {
      BooleanQuery.Builder query = new BooleanQuery.Builder();
      kept.forEach(clause -> query.add(clause.toQuery(budget), occur));
      return query.build();
    };
  }
}
