package io.flotilla.search.match;

import io.flotilla.search.document.Layout;
import io.flotilla.search.document.ScannedVectors;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.VectorOptions;
import java.io.IOException;
import java.nio.FloatBuffer;
import org.apache.lucene.index.BinaryDocValues;
import org.apache.lucene.index.FloatVectorValues;
import org.apache.lucene.index.KnnVectorValues;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.search.DocIdSetIterator;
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
    /** Returns the distance of the nearest vector; NaN if the document has none. */
    float of(int doc) throws IOException;
  }

  Distances distances(LeafReaderContext leaf) throws IOException {
    BinaryDocValues scanned = ScannedVectors.in(leaf.reader(), field);
    Distances others =
        doc -> isAt(scanned, doc) ? nearest(ScannedVectors.elements(scanned)) : Float.NaN;
    FloatVectorValues values = leaf.reader().getFloatVectorValues(Layout.name(field));
    if (values == null) {
      return others;
    }
    KnnVectorValues.DocIndexIterator docs = values.iterator();
    boolean isBounded = VectorOptions.isBounded(vector);
    return doc ->
        isAt(docs, doc) ? distance(values.vectorValue(docs.index()), isBounded) : others.of(doc);
  }

  private static boolean isAt(DocIdSetIterator docs, int doc) throws IOException {
    return (docs.docID() < doc ? docs.advance(doc) : docs.docID()) == doc;
  }

  private float nearest(FloatBuffer elements) {
    float[] other = new float[vector.length];
    float nearest = Float.NaN;
    while (elements.hasRemaining()) {
      elements.get(other);
      float distance = distance(other, false);
      nearest = Float.isNaN(nearest) || distance < nearest ? distance : nearest;
    }
    return nearest;
  }

  /** The budget's steps for one distance. */
  int steps() {
    return 2 + vector.length / 16;
  }

  /** Lucene's functions are faster, but require a finite result. */
  private float distance(float[] other, boolean areBounded) {
    boolean isL2 = field.vector().metric() == VectorOptions.Metric.L2;
    if (areBounded) {
      return isL2
          ? VectorUtil.squareDistance(vector, other)
          : 1 - VectorUtil.dotProduct(vector, other);
    }
    double sum = 0;
    for (int i = 0; i < vector.length; i++) {
      double difference = (double) vector[i] - other[i];
      sum += isL2 ? difference * difference : (double) vector[i] * other[i];
    }
    return (float) (isL2 ? sum : 1 - sum);
  }
}
