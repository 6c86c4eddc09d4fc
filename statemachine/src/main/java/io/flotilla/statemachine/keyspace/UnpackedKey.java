package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.bytes.RegionPadding;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;

/** A key whose name or value does not fit in a {@link PackedRecord}; see {@link KeyEntry}. */
final class UnpackedKey {
  private static final int OBJECT_BYTES = 48;

  /** Wraps a stored object whose heap size has padding or exceeds an int. Few keys need that. */
  private record Large(Object stored, long heapBytes, RegionPadding padding) {
    /** This object and its padding. */
    private static final int OBJECT_BYTES = 136;
  }

  final byte[] key;

  /** The value, or just the array or the pages of a string that was never modified in place. */
  private Object stored;

  /** The heap that the key and its value took when that was stored, unless it is {@link Large}. */
  private int heapBytes;

  long version;
  long expiresAtMillis;
  int accessBits;

  // The counted size, cached because a value that was modified in place cannot report its old one.
  int words;
  short savedBytes;
  short sizeClass;

  UnpackedKey(byte[] key, Value value, long expiresAtMillis) {
    this.key = key;
    this.stored = tallied(value);
    this.expiresAtMillis = expiresAtMillis;
  }

  Value value() {
    Object bare = unwrapped();
    if (bare instanceof byte[] bytes) {
      return StringValue.of(bytes);
    }
    return bare instanceof PagedBytes pages ? StringValue.of(pages) : (Value) bare;
  }

  /** Stores a new or modified value of a key that is counted in this table's heap. */
  void value(Value value, TableHeap heap) {
    countIn(heap, -1);
    stored = tallied(value);
    countIn(heap, 1);
  }

  /** Adds the key and its value to a table's heap (sign 1), or removes them (sign -1). */
  void countIn(TableHeap heap, int sign) {
    if (stored instanceof Large large) {
      heap.add(large.heapBytes, large.padding, sign);
    } else {
      heap.add((long) sign * heapBytes);
    }
  }

  /** Records the heap size with this value, and returns the object to store. */
  private Object tallied(Value value) {
    HeapTally tally = new HeapTally();
    tally.add(OBJECT_BYTES);
    tally.addArray(key.length);
    value.tallyHeap(tally);
    if (!tally.padding().isNone() || tally.bytes() > Integer.MAX_VALUE) {
      return new Large(bare(value), Large.OBJECT_BYTES + tally.bytes(), tally.padding());
    }
    heapBytes = (int) tally.bytes();
    return bare(value);
  }

  private Object unwrapped() {
    return stored instanceof Large large ? large.stored : stored;
  }

  /** Whether storing this value would keep the stored object. */
  @SuppressWarnings("ReferenceEquality") // an equal copy takes memory of its own
  boolean holds(Value value) {
    return unwrapped() == bare(value);
  }

  private static Object bare(Value value) {
    if (value instanceof StringValue string && !string.isChangedInPlace()) {
      PagedBytes pages = string.pages();
      return pages == null ? string.bytes() : pages;
    }
    return value;
  }
}
