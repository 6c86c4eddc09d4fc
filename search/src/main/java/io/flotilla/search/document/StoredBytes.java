package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import java.io.IOException;
import org.apache.lucene.index.FieldInfo;
import org.apache.lucene.index.StoredFieldDataInput;
import org.apache.lucene.index.StoredFieldVisitor;
import org.apache.lucene.index.StoredFields;
import org.apache.lucene.util.BytesRef;

/** Reads a document's only stored field, and reserves its memory before allocating it. */
final class StoredBytes extends StoredFieldVisitor {
  private final Budget budget;
  private byte[] bytes = BytesRef.EMPTY_BYTES;

  private StoredBytes(Budget budget) {
    this.budget = budget;
  }

  static BytesRef read(StoredFields fields, int doc, Budget budget) throws IOException {
    StoredBytes visitor = new StoredBytes(budget);
    fields.document(doc, visitor);
    return new BytesRef(visitor.bytes);
  }

  @Override
  public Status needsField(FieldInfo field) {
    return Status.YES;
  }

  @Override
  public void binaryField(FieldInfo field, StoredFieldDataInput value) throws IOException {
    budget.memory(value.length());
    bytes = new byte[value.length()];
    value.in().readBytes(bytes, 0, bytes.length);
  }

  /** Receives a value of the overlay, which is already on the heap. */
  @Override
  public void binaryField(FieldInfo field, byte[] value) {
    budget.memory(value.length);
    bytes = value;
  }
}
