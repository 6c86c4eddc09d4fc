package io.flotilla.search.match;

import static org.apache.lucene.search.DocIdSetIterator.NO_MORE_DOCS;

import io.flotilla.search.common.Budget;
import io.flotilla.search.document.DocumentReader;
import io.flotilla.search.document.Layout;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.PostingsEnum;
import org.apache.lucene.index.ReaderUtil;
import org.apache.lucene.index.Terms;
import org.apache.lucene.index.TermsEnum;
import org.apache.lucene.search.BooleanClause.Occur;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.DocIdSetIterator;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.Scorer;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.search.Weight;
import org.apache.lucene.util.Bits;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.IOConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One request's access to the documents of one shard.
 *
 * @param excluded the slots whose documents are treated as absent
 * @param keyOrder the order of ties
 */
public record ShardSearch(
    IndexDefinition definition,
    IndexView view,
    SlotSet excluded,
    Budget budget,
    Scores scores,
    Comparator<BytesRef> keyOrder) {
  static {
    // The budget limits the clauses instead.
    IndexSearcher.setMaxClauseCount(Integer.MAX_VALUE);
  }

  /** Creates an access that has no statistics for scores, and orders ties by their keys' bytes. */
  public ShardSearch(IndexDefinition definition, IndexView view, SlotSet excluded, Budget budget) {
    this(definition, view, excluded, budget, Scores.NONE, Comparator.naturalOrder());
  }

  /** Uses these scores. */
  public ShardSearch with(Scores other) {
    return new ShardSearch(definition, view, excluded, budget, other, keyOrder);
  }

  /** Orders ties by the lengths of their keys first. */
  public ShardSearch withShortKeysFirst() {
    Comparator<BytesRef> byLength = Comparator.comparingInt(key -> key.length);
    return new ShardSearch(
        definition, view, excluded, budget, scores, byLength.thenComparing(keyOrder));
  }

  /** Creates an empty ranking. */
  public Ranking ranking(int limit, boolean descending) {
    return new Ranking(limit, descending, keyOrder, budget);
  }

  /** Visits the selected documents in ascending order, and returns their number. */
  public long forEach(Selection selection, boolean needsScores, IOConsumer<Hit> visitor)
      throws IOException {
    Query query =
        new BooleanQuery.Builder()
            .add(selection.clause().toQuery(this), Occur.MUST)
            .add(new TermQuery(Layout.FAILED), Occur.MUST_NOT)
            .build();
    Weight weight = view.prepare(query, needsScores, scores);
    Selection.Nearest nearest = selection.nearest();
    if (nearest == null) {
      return scan(view.leaves(), weight, visitor);
    }
    boolean isFiltered = !selection.clause().equals(Clause.ALL) || !excluded.isEmpty();
    int[] numbers = new NeighborSearch(this, nearest, weight, isFiltered).run();
    visit(numbers, needsScores ? weight : null, visitor);
    return numbers.length;
  }

  /** Visits the keys that could not be indexed, and returns their number. */
  public long forEachFailure(IOConsumer<Hit> visitor) throws IOException {
    return scan(view.leaves(), view.prepare(new TermQuery(Layout.FAILED), false, scores), visitor);
  }

  /** Visits each term of a field that a document has, once per segment. */
  public void forEachTerm(FieldDefinition field, Consumer<String> visitor) throws IOException {
    for (LeafReaderContext leaf : view.leaves()) {
      Bits live = view.liveDocs(leaf);
      TermsEnum terms = Terms.getTerms(leaf.reader(), Layout.name(field)).iterator();
      for (PostingsEnum docs = null; terms.next() != null; ) {
        budget.work(20);
        docs = terms.postings(docs, PostingsEnum.NONE);
        if (next(docs, live, new DocumentReader(definition, leaf, budget))) {
          visitor.accept(Layout.text(terms.term()));
        }
      }
    }
  }

  /** Visits earlier hits again, without scores. Their numbers must ascend. */
  public void revisit(int[] numbers, IOConsumer<Hit> visitor) throws IOException {
    visit(numbers, null, visitor);
  }

  private void visit(int[] numbers, @Nullable Weight weight, IOConsumer<Hit> visitor)
      throws IOException {
    for (int i = 0; i < numbers.length; ) {
      LeafReaderContext leaf = view.leaves().get(ReaderUtil.subIndex(numbers[i], view.leaves()));
      Hit hit = hit(leaf, weight == null ? null : weight.scorer(leaf));
      while (i < numbers.length && numbers[i] < leaf.docBase + leaf.reader().maxDoc()) {
        hit.document().advance(numbers[i++] - leaf.docBase);
        visitor.accept(hit);
      }
    }
  }

  long scan(List<LeafReaderContext> leaves, Weight weight, IOConsumer<Hit> visitor)
      throws IOException {
    long count = 0;
    for (LeafReaderContext leaf : leaves) {
      Scorer scorer = weight.scorer(leaf);
      if (scorer != null) {
        Hit hit = hit(leaf, scorer);
        Bits live = view.liveDocs(leaf);
        for (DocIdSetIterator docs = scorer.iterator(); next(docs, live, hit.document()); count++) {
          visitor.accept(hit);
        }
      }
    }
    return count;
  }

  private Hit hit(LeafReaderContext leaf, @Nullable Scorer scorer) {
    return new Hit(new DocumentReader(definition, leaf, budget), scorer, scores, budget);
  }

  /** Moves to the next document that exists for this request. */
  private boolean next(DocIdSetIterator docs, Bits live, DocumentReader document)
      throws IOException {
    for (int doc = docs.nextDoc(); doc != NO_MORE_DOCS; doc = docs.nextDoc()) {
      document.advance(doc);
      if (live.get(doc)
          && (excluded.isEmpty()
              || !excluded.has(HashSlot.of(BytesRef.deepCopyOf(document.key()).bytes)))) {
        return true;
      }
    }
    return false;
  }
}
