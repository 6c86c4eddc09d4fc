package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.document.Layout;
import io.flotilla.search.document.Stemmer;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.FieldType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.Term;
import org.apache.lucene.index.Terms;
import org.apache.lucene.index.TermsEnum;
import org.apache.lucene.search.DisjunctionMaxQuery;
import org.apache.lucene.search.PhraseQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.SynonymQuery;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.IOConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A word or a pattern of a query, in some TEXT fields. It is immutable, and equal only to itself.
 */
public final class TextTerm implements Clause {
  /** Finds the indexed terms that match in one field. */
  interface Forms {
    /** Visits an enumeration at each of these terms. */
    void forEach(LeafReader segment, IOConsumer<TermsEnum> visitor) throws IOException;
  }

  private final Collection<FieldDefinition> scope;
  private final String text;
  private final @Nullable String stem;
  private final @Nullable TermPattern pattern;

  private TextTerm(
      Collection<FieldDefinition> scope,
      String text,
      @Nullable String stem,
      @Nullable TermPattern pattern) {
    this.scope = scope;
    this.text = text;
    this.stem = stem;
    this.pattern = pattern;
  }

  /** Matches a word, or any word with this stem unless the stem is null. */
  public static TextTerm word(
      Collection<FieldDefinition> scope, String word, @Nullable String stem) {
    return new TextTerm(scope, word, stem, null);
  }

  /** Matches the words of a pattern, which are scored as one word. */
  public static TextTerm pattern(Collection<FieldDefinition> scope, TermPattern pattern) {
    return new TextTerm(scope, pattern.toString(), null, pattern);
  }

  /** Matches consecutive words exactly. */
  public static Clause phrase(Collection<FieldDefinition> scope, List<String> words) {
    List<TextTerm> terms = words.stream().map(word -> word(scope, word, null)).toList();
    return new Composite(
        terms,
        shard ->
            inEachField(
                scope,
                terms.stream().mapToDouble(shard.scores()::rarity).sum(),
                shard,
                field -> {
                  shard.budget().hold((long) words.size() * MeteredQuery.TERM_BYTES);
                  PhraseQuery.Builder phrase = new PhraseQuery.Builder();
                  words.forEach(word -> phrase.add(FieldClauses.term(field, word, shard.budget())));
                  return phrase.build();
                }));
  }

  /** The indexed TEXT fields among these. */
  static List<FieldDefinition> searchable(Collection<FieldDefinition> fields) {
    return fields.stream()
        .filter(field -> field.type() == FieldType.TEXT && !field.has(FieldFlag.NOINDEX))
        .toList();
  }

  private static Query inEachField(
      Collection<FieldDefinition> scope,
      double rarity,
      ShardSearch shard,
      Function<FieldDefinition, Query> query) {
    List<Clause> fields = new ArrayList<>();
    for (FieldDefinition field : searchable(scope)) {
      Clause leaf = unused -> new MeteredQuery(query.apply(field), shard.budget());
      fields.add(leaf.weighted(rarity * field.weight()));
    }
    return Clause.or(fields).toQuery(shard);
  }

  List<FieldDefinition> fields() {
    return searchable(scope);
  }

  @Override
  public void forEachTerm(Consumer<TextTerm> visitor) {
    visitor.accept(this);
  }

  @Override
  public Query toQuery(ShardSearch shard) {
    if (pattern != null && !shard.scores().ranksPatterns()) {
      return inEachField(
          scope, 1, shard, field -> new PatternQuery(field, pattern, shard.budget()));
    }
    return inEachField(scope, shard.scores().rarity(this), shard, field -> query(field, shard));
  }

  private Query query(FieldDefinition field, ShardSearch shard) {
    if (pattern != null) {
      return new RankedPatternQuery(new PatternQuery(field, pattern, shard.budget()));
    }
    List<Term> forms =
        words(field).stream().map(word -> FieldClauses.term(field, word, shard.budget())).toList();
    if (forms.size() == 1) {
      return new TermQuery(forms.getFirst());
    }
    if (shard.scores().takesBestAlternative()) {
      return new DisjunctionMaxQuery(forms.stream().map(TermQuery::new).toList(), 0);
    }
    SynonymQuery.Builder query = new SynonymQuery.Builder(Layout.name(field));
    forms.forEach(query::addTerm);
    return query.build();
  }

  private List<String> words(FieldDefinition field) {
    return stem == null || field.has(FieldFlag.NOSTEM)
        ? List.of(text)
        : Stream.of(text, stem, Stemmer.MARKER + stem).distinct().toList();
  }

  Forms forms(FieldDefinition field, Budget budget) {
    return pattern == null
        ? exactly(field, words(field), budget)
        : new PatternQuery(field, pattern, budget)::forEach;
  }

  private static Forms exactly(FieldDefinition field, List<String> words, Budget budget) {
    List<BytesRef> wanted = words.stream().map(Layout::term).toList();
    return (segment, visitor) -> {
      budget.work(100);
      TermsEnum terms = Terms.getTerms(segment, Layout.name(field)).iterator();
      for (BytesRef term : wanted) {
        if (terms.seekExact(term)) {
          visitor.accept(terms);
        }
      }
    };
  }

  /** Counts the documents with this term. One that has several of its forms counts repeatedly. */
  long countDocuments(IndexView view, Budget budget) throws IOException {
    long[] count = {0};
    for (FieldDefinition field : fields()) {
      List<String> words = words(field);
      // A word that differs from its stem is always indexed together with it.
      Forms forms =
          words.size() > 2 ? exactly(field, words.subList(1, 3), budget) : forms(field, budget);
      for (LeafReaderContext leaf : view.leaves()) {
        forms.forEach(leaf.reader(), terms -> count[0] += terms.docFreq());
      }
    }
    return count[0];
  }

  /** Whether it matches a word of a field that it searches. */
  boolean matches(FieldDefinition field, String word, Stemmer stemmer, Budget budget) {
    budget.work(5);
    if (pattern != null) {
      return word.startsWith(pattern.prefix()) && pattern.matches(word, budget);
    }
    return word.equals(text)
        || (stem != null
            && !field.has(FieldFlag.NOSTEM)
            && (word.equals(stem) || stemmer.stem(word).equals(stem)));
  }

  /** A hash that is equal for the same term in another query. */
  int contentHash() {
    return Objects.hash(
        text, stem, scope.size(), scope.isEmpty() ? 0 : scope.iterator().next().number());
  }
}
