package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.document.DocumentReader;
import io.flotilla.search.expression.Datum;
import java.io.IOException;
import java.util.IdentityHashMap;
import org.apache.lucene.search.Scorer;
import org.jspecify.annotations.Nullable;

/** The current document of a search. It is valid only while it is visited. */
public final class Hit {
  private final DocumentReader document;
  private final @Nullable Scorer scorer;
  private final Scores scores;
  private final Budget budget;
  private Scores.@Nullable Segment formula;
  private final IdentityHashMap<VectorTarget, VectorTarget.Distances> distances =
      new IdentityHashMap<>(1);

  Hit(DocumentReader document, @Nullable Scorer scorer, Scores scores, Budget budget) {
    this.scores = scores;
    this.document = document;
    this.scorer = scorer;
    this.budget = budget;
  }

  /** The reader, positioned at this document. */
  public DocumentReader document() {
    return document;
  }

  /** The document's number in the whole view. */
  public int number() {
    return document.leaf().docBase + document.doc();
  }

  /** The score, or 0 if the search computes none. */
  public double score() throws IOException {
    if (scorer == null) {
      return 0;
    }
    if (scorer.docID() < document.doc()) {
      scorer.iterator().advance(document.doc());
    }
    if (formula == null) {
      formula = scores.in(document.leaf().reader());
    }
    return formula.of(scorer.score(), document);
  }

  /** The distance from a target. It is missing unless the document is within the radius. */
  public Datum distance(VectorTarget target) throws IOException {
    VectorTarget.Distances segment = distances.get(target);
    if (segment == null) {
      segment = target.distances(document.leaf());
      distances.put(target, segment);
    }
    budget.work(target.steps());
    float distance = segment.of(document.doc());
    return distance <= target.radius() ? Datum.of(distance) : Datum.None.MISSING;
  }
}
