package io.flotilla.search.document;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.FieldType;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.lucene.index.Term;
import org.apache.lucene.util.BytesRef;

/** The Lucene fields of a document, and the encoding of their terms. */
public final class Layout {
  /** Raise this when a value would get a different document. Older files are then rebuilt. */
  public static final int VERSION = 2;

  /** A term that consists of the slot and the key. */
  public static final String ID = "id";

  /** A doc value with the value's {@link Fingerprint}. */
  public static final String FINGERPRINT = "fingerprint";

  /** Marks a key that could not be indexed. Its document has no fields of the schema. */
  public static final Term FAILED = new Term("state", "failed");

  /** Marks a stored value of more than {@link #LARGE_BYTES}. */
  public static final Term LARGE = new Term("state", "large");

  static final int LARGE_BYTES = 128 << 10;

  /** A doc value with the key. */
  static final String KEY = "key";

  /** A doc value with the score, if the definition has a SCORE_FIELD. */
  static final String SCORE = "score";

  /** The stored {@link Content}, or the reason for a failure. */
  static final String STORED = "stored";

  /** A doc value of this length is truncated, so the string must be read from the content. */
  static final int TRUNCATED_LENGTH = 256;

  /** With a fingerprint, this is still below Lucene's limit of 32,766 bytes. */
  private static final int MAX_PLAIN_TERM_BYTES = 32_700;

  private static final List<String> NAMES =
      IntStream.range(0, SearchLimit.FIELDS.max()).mapToObj(Integer::toString).toList();
  private static final List<String> VALUE_NAMES = NAMES.stream().map("value"::concat).toList();

  private Layout() {}

  /** The Lucene field that queries on this field search. */
  public static String name(FieldDefinition field) {
    return NAMES.get(field.number());
  }

  /** The doc value with a field's first string. */
  static String valueName(FieldDefinition field) {
    return VALUE_NAMES.get(field.number());
  }

  /** The doc value with a field's {@link ScannedVectors}. */
  static String vectorsName(FieldDefinition field) {
    return "vectors" + name(field);
  }

  static boolean hasStringValue(FieldDefinition field) {
    return field.type() == FieldType.TAG
        || (field.type() != FieldType.NUMERIC && field.has(FieldFlag.SORTABLE));
  }

  /** Marks the documents that lack a field with INDEXMISSING. */
  public static Term missing(FieldDefinition field) {
    return new Term("missing", name(field));
  }

  /** The ID of a key. */
  public static BytesRef id(byte[] key) {
    return bounded(
        ByteBuffer.allocate(Short.BYTES + key.length)
            .putShort((short) HashSlot.of(key))
            .put(key)
            .array());
  }

  /** The lower bound of the IDs in a slot. */
  public static BytesRef firstId(int slot) {
    return new BytesRef(new byte[] {(byte) (slot >> 8), (byte) slot});
  }

  /** The term of a tag or a word. */
  public static BytesRef term(String text) {
    return bounded(Ascii.bytes(text));
  }

  /** The bytes as Latin-1 text. */
  public static String text(BytesRef bytes) {
    return new String(bytes.bytes, bytes.offset, bytes.length, ISO_8859_1);
  }

  /** Replaces the end of a long term with a hash. */
  private static BytesRef bounded(byte[] term) {
    if (term.length <= MAX_PLAIN_TERM_BYTES) {
      return new BytesRef(term);
    }
    byte[] hash = Fingerprint.of(new BytesRef(term)).encode();
    return new BytesRef(
        ByteBuffer.allocate(MAX_PLAIN_TERM_BYTES + hash.length)
            .put(term, 0, MAX_PLAIN_TERM_BYTES)
            .put(hash)
            .array());
  }
}
