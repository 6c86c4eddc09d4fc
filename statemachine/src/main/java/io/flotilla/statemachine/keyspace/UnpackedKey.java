package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;

/** A key whose name or value does not fit in a {@link PackedRecord}; see {@link KeyEntry}. */
final class UnpackedKey {
  final byte[] key;

  /** The value, or just the array or the pages of a string that was never modified in place. */
  private Object stored;

  long version;
  long expiresAtMillis;
  int accessBits;

  // The counted size, cached because a value that was modified in place cannot report its old one.
  int words;
  short savedBytes;
  short sizeClass;

  UnpackedKey(byte[] key, Value value, long expiresAtMillis) {
    this.key = key;
    this.stored = bare(value);
    this.expiresAtMillis = expiresAtMillis;
  }

  Value value() {
    if (stored instanceof byte[] bytes) {
      return StringValue.of(bytes);
    }
    return stored instanceof PagedBytes pages ? StringValue.of(pages) : (Value) stored;
  }

  void value(Value value) {
    stored = bare(value);
  }

  /** Whether storing this value would keep the stored object. */
  @SuppressWarnings("ReferenceEquality") // an equal copy takes memory of its own
  boolean holds(Value value) {
    return stored == bare(value);
  }

  private static Object bare(Value value) {
    if (value instanceof StringValue string && !string.isChangedInPlace()) {
      PagedBytes pages = string.pages();
      return pages == null ? string.bytes() : pages;
    }
    return value;
  }
}
