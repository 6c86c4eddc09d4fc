package io.flotilla.search.match;

import io.flotilla.search.document.Layout;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.VectorOptions;
import java.io.IOException;
import org.apache.lucene.index.FloatVectorValues;
import org.apache.lucene.index.KnnVectorValues;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.util.VectorUtil;

/**
 * The vector of a query.
 *
 * @param radius the largest distance of a match; infinite for KNN
 */
@SuppressWarnings("ArrayRecordComponent") // compared by identity
public record VectorTarget(FieldDefinition field, float[] vector, float radius) {
  /** Computes the distances of a segment's documents, in ascending order. */
  interface Distances {
    /** Returns NaN if the document has no vector. */
    float of(int doc) throws IOException;
  }

  Distances distances(LeafReaderContext leaf) throws IOException {
    FloatVectorValues values = leaf.reader().getFloatVectorValues(Layout.name(field));
    if (values == null) {
      return doc -> Float.NaN;
    }
    KnnVectorValues.DocIndexIterator docs = values.iterator();
    return doc ->
        (docs.docID() < doc ? docs.advance(doc) : docs.docID()) == doc
            ? distance(values.vectorValue(docs.index()))
            : Float.NaN;
  }

  /** The budget's steps for one distance. */
  int steps() {
    return 2 + vector.length / 16;
  }

  private float distance(float[] other) {
    return field.vector().metric() == VectorOptions.Metric.L2
        ? VectorUtil.squareDistance(vector, other)
        : 1 - VectorUtil.dotProduct(vector, other);
  }
}
