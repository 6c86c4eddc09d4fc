package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Utf8;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Property;
import java.io.IOException;
import java.util.function.BiConsumer;
import org.apache.lucene.index.BinaryDocValues;
import org.apache.lucene.index.CodecReader;
import org.apache.lucene.index.DocValues;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.NumericDocValues;
import org.apache.lucene.index.SortedDocValues;
import org.apache.lucene.index.SortedNumericDocValues;
import org.apache.lucene.index.StoredFields;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.NumericUtils;
import org.jspecify.annotations.Nullable;

/** Reads the documents of one segment, in ascending order and on one thread. */
public final class DocumentReader {
  /** Looking up a doc value decompresses a block, so the strings of small fields are cached. */
  private static final int CACHED_STRINGS = 1024;

  /** After so many nearby documents, it is cheaper to decompress whole blocks of stored values. */
  private static final int SEQUENTIAL_READS = 16;

  private static final int STORED_READ_STEPS = 500;

  /** Reads a field of the current document. Null means that only the content has its value. */
  private interface FieldValues {
    @Nullable Datum read() throws IOException;
  }

  private final IndexDefinition definition;
  private final LeafReaderContext leaf;
  private final Budget budget;
  private final @Nullable FieldValues[] fields;
  private @Nullable BinaryDocValues keys;
  private @Nullable NumericDocValues scores;
  private @Nullable StoredFields stored;
  private int lastStoredDoc;
  private int nearbyReads;
  private int doc = -1;
  private @Nullable Content content;

  /** Creates a reader that is before the segment's first document. */
  public DocumentReader(IndexDefinition definition, LeafReaderContext leaf, Budget budget) {
    this.definition = definition;
    this.leaf = leaf;
    this.budget = budget;
    this.fields = new FieldValues[definition.fields().size()];
  }

  /** Moves to a document, and releases the temporary memory of the previous one. */
  public void advance(int target) {
    budget.releaseScratch();
    budget.work(2);
    doc = target;
    content = null;
  }

  /** The segment. */
  public LeafReaderContext leaf() {
    return leaf;
  }

  /** The current document's number in the segment. */
  public int doc() {
    return doc;
  }

  /** The key, which is valid until the next call. */
  public BytesRef key() throws IOException {
    if (keys == null) {
      keys = DocValues.getBinary(leaf.reader(), Layout.KEY);
    }
    keys.advanceExact(doc);
    return keys.binaryValue();
  }

  /** The factor from SCORE or SCORE_FIELD. */
  public double scoreFactor() throws IOException {
    if (definition.scorePath() == null) {
      return definition.options().score();
    }
    if (scores == null) {
      scores = DocValues.getNumeric(leaf.reader(), Layout.SCORE);
    }
    return scores.advanceExact(doc)
        ? Double.longBitsToDouble(scores.longValue())
        : definition.options().score();
  }

  /** The copy of the value. */
  public Content content() throws IOException {
    if (content == null) {
      content =
          definition.options().isJson()
              ? JsonContent.decode(readStored(), budget)
              : new HashContent(readStored());
    }
    return content;
  }

  /** Visits all names and values of the content. */
  public void forEachField(BiConsumer<byte[], byte[]> visitor) throws IOException {
    content()
        .forEach(
            budget,
            (name, value) -> {
              budget.memory(2L * Datum.OVERHEAD_BYTES);
              visitor.accept(name, value);
            });
  }

  /** The reason why the current key could not be indexed. */
  public String failure() throws IOException {
    return Layout.text(readStored());
  }

  /** The first value of a property. */
  public Datum value(Property property) throws IOException {
    FieldDefinition field = property.field();
    if (field == null) {
      return property.isKey() ? Datum.of(Layout.text(key())) : content().first(property, budget);
    }
    FieldValues values = fields[field.number()];
    if (values == null) {
      values = property.isNumeric() ? numbers(field) : strings(field);
      fields[field.number()] = values;
    }
    Datum value = values.read();
    return value == null ? content().first(property, budget) : value;
  }

  /** The value by which a field is sorted and grouped. */
  public Datum sortValue(FieldDefinition field) throws IOException {
    Datum value = value(new Property(field.path(), field));
    return value instanceof Datum.Text text && field.sortsInLowerCase()
        ? Datum.of(Utf8.lower(text.value()))
        : value;
  }

  private FieldValues numbers(FieldDefinition field) throws IOException {
    SortedNumericDocValues values = DocValues.getSortedNumeric(leaf.reader(), Layout.name(field));
    return () -> {
      if (!values.advanceExact(doc)) {
        return Datum.None.MISSING;
      }
      return values.docValueCount() > 1
          ? null
          : Datum.of(NumericUtils.sortableLongToDouble(values.nextValue()));
    };
  }

  private FieldValues strings(FieldDefinition field) throws IOException {
    if (!Layout.hasStringValue(field)) {
      return () -> null;
    }
    SortedDocValues values = DocValues.getSorted(leaf.reader(), Layout.valueName(field));
    @Nullable Datum[] cache = new Datum[Math.min(values.getValueCount(), CACHED_STRINGS)];
    return () -> {
      if (!values.advanceExact(doc)) {
        return Datum.None.MISSING;
      }
      int ordinal = values.ordValue();
      if (ordinal < cache.length && cache[ordinal] != null) {
        return cache[ordinal];
      }
      BytesRef bytes = values.lookupOrd(ordinal);
      Datum value = bytes.length == Layout.TRUNCATED_LENGTH ? null : Datum.of(Layout.text(bytes));
      if (ordinal < cache.length) {
        cache[ordinal] = value;
      }
      return value;
    };
  }

  /** Whether any value in its segment is large. */
  public boolean mayBeLarge() throws IOException {
    return leaf.reader().docFreq(Layout.LARGE) > 0;
  }

  private BytesRef readStored() throws IOException {
    nearbyReads += doc - lastStoredDoc <= 2 ? 1 : 0;
    lastStoredDoc = doc;
    // A whole block is decompressed before its memory can be reserved, so it must be small.
    if (nearbyReads == SEQUENTIAL_READS
        && leaf.reader() instanceof CodecReader segment
        && !mayBeLarge()) {
      stored = segment.getFieldsReader().getMergeInstance();
      nearbyReads++;
    } else if (stored == null) {
      stored = leaf.reader().storedFields();
    }
    budget.work(STORED_READ_STEPS);
    return StoredBytes.read(stored, doc, budget);
  }
}
