package io.flotilla.search.document;

import io.flotilla.search.schema.FieldDefinition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.util.List;
import org.apache.lucene.document.BinaryDocValuesField;
import org.apache.lucene.document.Field;
import org.apache.lucene.index.BinaryDocValues;
import org.apache.lucene.index.DocValues;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.util.BytesRef;

/**
 * The vectors that Lucene's vector fields cannot hold: several in one field of a document, or one
 * whose distances may overflow. They are a doc value, and no graph includes them.
 */
public final class ScannedVectors {
  private ScannedVectors() {}

  static Field of(FieldDefinition field, List<float[]> vectors) {
    ByteBuffer bytes =
        ByteBuffer.allocate(vectors.size() * field.vector().dimensions() * Float.BYTES);
    vectors.forEach(bytes.order(ByteOrder.LITTLE_ENDIAN).asFloatBuffer()::put);
    return new BinaryDocValuesField(Layout.vectorsName(field), new BytesRef(bytes.array()));
  }

  /** Iterates over the documents of a segment that have such vectors. */
  public static BinaryDocValues in(LeafReader segment, FieldDefinition field) throws IOException {
    return DocValues.getBinary(segment, Layout.vectorsName(field));
  }

  /** The elements of all vectors of the current document. */
  public static FloatBuffer elements(BinaryDocValues documents) throws IOException {
    BytesRef value = documents.binaryValue();
    return ByteBuffer.wrap(value.bytes, value.offset, value.length)
        .order(ByteOrder.LITTLE_ENDIAN)
        .asFloatBuffer();
  }
}
