package io.flotilla.statemachine.datatypes;

/**
 * A cursor in a listpack of <em>plain</em> entries: short, valid and canonical ones, which can be
 * copied as they are. Most listpacks have no others.
 *
 * <p>It stops at anything else. The caller finds that out with {@link #isComplete}, and must then
 * discard its result and use the general parser, which also reports errors.
 */
final class PlainListpack {
  static final int HEADER_BYTES = 6;

  final byte[] bytes;

  /** The offset of the next entry. */
  int at = HEADER_BYTES;

  /** The number of entries passed. */
  int count;

  /** The offset of the end marker, or 0 once the cursor has stopped. */
  private int end;

  PlainListpack(byte[] bytes) {
    this.bytes = bytes;
    this.end = bytes.length - 1;
  }

  boolean hasNext() {
    return at < end;
  }

  /** Passes an entry, and returns the packed length of its element, or 0 if it stops. */
  int next() {
    int length = at < end ? PackedElement.fixedLength(bytes[at]) : 0;
    if (length == 0
        || length >= end - at
        || bytes[at + length] != length
        || !PackedElement.isCanonical(bytes, at, length)) {
      end = 0;
      return 0;
    }
    at += length + 1;
    count++;
    return length;
  }

  /** Passes an integer and returns it, or stops. */
  long number() {
    int from = at;
    if (from + 1 < end && bytes[from] >= 0 && bytes[from + 1] == 1) { // It is its own tag.
      at = from + 2;
      count++;
      return bytes[from];
    }
    return anyNumber(from);
  }

  private long anyNumber(int from) {
    if (next() > 0 && PackedElement.isInteger(bytes, from)) {
      return PackedElement.integer(bytes, from);
    }
    end = 0;
    return 0;
  }

  /** Whether all entries were passed, and the header and the end marker agree with them. */
  boolean isComplete() {
    return at == end
        && bytes[end] == (byte) 0xff
        && (u16(0) | u16(2) << 16) == bytes.length
        && u16(4) == count;
  }

  private int u16(int offset) {
    return (bytes[offset] & 0xff) | (bytes[offset + 1] & 0xff) << 8;
  }
}
