package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.BooleanClause.Occur;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.ConstantScoreQuery;
import org.apache.lucene.search.DisjunctionMaxQuery;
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
  Clause NONE = shard -> MatchNoDocsQuery.INSTANCE;

  /** A stop word. Enclosing clauses omit it, and it matches nothing if it is the whole query. */
  Clause OMITTED = shard -> new MatchNoDocsQuery("stop words");

  /** Builds the Lucene query for one search. */
  Query toQuery(ShardSearch shard);

  /** Visits the words and patterns that are not negated. */
  default void forEachTerm(Consumer<TextTerm> visitor) {}

  /** Lists what {@link #forEachTerm} visits. */
  default List<TextTerm> terms() {
    List<TextTerm> terms = new ArrayList<>();
    forEachTerm(terms::add);
    return terms;
  }

  /** Applies SLOP and INORDER, if this is an intersection. */
  default Clause within(Proximity proximity) {
    return this;
  }

  /** A clause without text and inner clauses, which is charged to the budget. */
  static Clause leaf(Function<Budget, Query> query) {
    return shard -> {
      Query metered = new MeteredQuery(query.apply(shard.budget()), shard.budget());
      return shard.scores().scoresOnlyText()
          ? new WeightedQuery(metered, 0, shard.budget())
          : metered;
    };
  }

  /** Matches a term, with a score of 1. */
  static Clause term(Term term) {
    return leaf(budget -> new ConstantScoreQuery(new TermQuery(term)));
  }

  /** The intersection. */
  static Clause and(List<Clause> clauses) {
    return and(clauses, Proximity.ANY);
  }

  /** The intersection of clauses whose words must be close. */
  static Clause and(List<Clause> clauses, Proximity proximity) {
    return combine(clauses, kept -> new Intersection(kept, proximity));
  }

  /** The union. */
  static Clause or(List<Clause> clauses) {
    return combine(clauses, kept -> new Composite(kept, shard -> union(kept, shard)));
  }

  /** The complement, with a score of 0. */
  default Clause negated() {
    return equals(OMITTED) ? this : withAll(Occur.MUST_NOT);
  }

  /** Matches every document, and gives a score only to the matches of this clause. */
  default Clause optional() {
    return equals(OMITTED) ? this : new Composite(List.of(this), withAll(Occur.SHOULD));
  }

  /** Multiplies the scores. */
  default Clause weighted(double weight) {
    return weight == 1 || equals(OMITTED)
        ? this
        : new Composite(
            List.of(this), shard -> new WeightedQuery(toQuery(shard), weight, shard.budget()));
  }

  private Clause withAll(Occur occur) {
    return shard ->
        new BooleanQuery.Builder()
            .add(ALL.toQuery(shard), Occur.FILTER)
            .add(toQuery(shard), occur)
            .build();
  }

  private static Query union(List<Clause> clauses, ShardSearch shard) {
    List<Query> queries = new ArrayList<>();
    clauses.forEach(clause -> queries.add(clause.toQuery(shard)));
    if (shard.scores().takesBestAlternative()) {
      // The wrapper keeps Lucene from hashing and rewriting nested unions at every level.
      return new WeightedQuery(new DisjunctionMaxQuery(queries, 0), 1, shard.budget());
    }
    BooleanQuery.Builder any = new BooleanQuery.Builder();
    queries.forEach(query -> any.add(query, Occur.SHOULD));
    return any.build();
  }

  private static Clause combine(List<Clause> clauses, Function<List<Clause>, Clause> several) {
    List<Clause> kept = clauses.stream().filter(clause -> !clause.equals(OMITTED)).toList();
    if (kept.size() <= 1) {
      return kept.isEmpty() ? OMITTED : kept.getFirst();
    }
    return several.apply(kept);
  }
}
