package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.document.TextNorm;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.PostingsEnum;
import org.apache.lucene.search.DocIdSetIterator;
import org.apache.lucene.search.FilterWeight;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreMode;
import org.apache.lucene.search.Scorer;
import org.apache.lucene.search.ScorerSupplier;
import org.apache.lucene.search.TwoPhaseIterator;
import org.apache.lucene.search.Weight;
import org.jspecify.annotations.Nullable;

/**
 * Checks the positions in each match of an intersection. As in Redis, positions continue from one
 * TEXT field to the next, which Lucene's interval queries cannot express. A part without a word in
 * the document, such as a tag or an optional term, has no position.
 */
final class ProximityQuery extends SingleUseQuery {
  private record Source(int part, int field, TextTerm.Forms forms) {}

  private record Postings(Source source, PostingsEnum docs) {}

  private final Query query;
  private final Intersection clause;
  private final Budget budget;
  private final List<FieldDefinition> fields;
  private final List<Source> sources = new ArrayList<>();
  private long heldBytes;

  ProximityQuery(Query query, Intersection clause, ShardSearch shard) {
    this.query = query;
    this.clause = clause;
    this.budget = shard.budget();
    this.fields = TextTerm.searchable(shard.definition().fields());
    for (int part = 0; part < clause.parts().size(); part++) {
      for (TextTerm term : clause.parts().get(part).terms()) {
        for (FieldDefinition field : term.fields()) {
          budget.hold(MeteredQuery.TERM_BYTES / 8 + 2L * Datum.OVERHEAD_BYTES);
          sources.add(new Source(part, field.number(), term.forms(field, budget)));
        }
      }
    }
  }

  @Override
  public Weight createWeight(IndexSearcher searcher, ScoreMode mode, float boost)
      throws IOException {
    return new FilterWeight(this, searcher.rewrite(query).createWeight(searcher, mode, boost)) {
      @Override
      public @Nullable ScorerSupplier scorerSupplier(LeafReaderContext leaf) throws IOException {
        Scorer all = in.scorer(leaf);
        return all == null
            ? null
            : new Weight.DefaultScorerSupplier(
                new MeteredScorer(all, new Positions(all.iterator(), leaf.reader()), budget));
      }
    };
  }

  private final class Positions extends TwoPhaseIterator {
    private final List<Postings> postings = new ArrayList<>();
    private final SegmentNorms norms;
    private final int[] fieldStarts = new int[fields.isEmpty() ? 0 : fields.getLast().number() + 1];

    Positions(DocIdSetIterator candidates, LeafReader segment) throws IOException {
      super(candidates);
      norms = new SegmentNorms(segment, fields);
      // Segments are searched one after another.
      budget.release(heldBytes);
      heldBytes = 0;
      for (Source source : sources) {
        source.forms.forEach(
            segment,
            terms -> {
              budget.hold(MeteredQuery.TERM_BYTES);
              heldBytes += MeteredQuery.TERM_BYTES;
              postings.add(new Postings(source, terms.postings(null, PostingsEnum.POSITIONS)));
            });
      }
    }

    @Override
    public boolean matches() throws IOException {
      int doc = approximation.docID();
      for (int i = 0, start = 0; i < fields.size(); i++) {
        fieldStarts[fields.get(i).number()] = start;
        start += TextNorm.end(norms.of(i, doc));
      }
      Map<Integer, IntStream.Builder> byPart = new TreeMap<>();
      long bytes = 0;
      for (Postings each : postings) {
        PostingsEnum docs = each.docs;
        if ((docs.docID() < doc ? docs.advance(doc) : docs.docID()) == doc) {
          budget.hold(4L * Integer.BYTES * docs.freq());
          bytes += 4L * Integer.BYTES * docs.freq();
          IntStream.Builder part =
              byPart.computeIfAbsent(each.source.part, absent -> IntStream.builder());
          for (int left = docs.freq(); left > 0; left--) {
            part.add(fieldStarts[each.source.field] + docs.nextPosition());
          }
        }
      }
      List<int[]> positions =
          byPart.values().stream().map(part -> part.build().sorted().toArray()).toList();
      budget.release(bytes);
      return clause.proximity().accepts(positions, budget);
    }

    @Override
    public float matchCost() {
      return 10f * (postings.size() + fields.size());
    }
  }
}
