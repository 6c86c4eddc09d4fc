package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedVisitor;

/** Builds a listpack, as {@link PackedEncodings#listpack} reads it. */
final class ListpackBuilder implements PackedVisitor {
  /** The header and the end marker. */
  private static final int FRAME_BYTES = 7;

  private static final int UNCOUNTED = 0xffff;

  /** A builder is reused for many values, and must not retain the buffer of a long element. */
  private static final int MAX_RETAINED_BYTES = 256 * 1024;

  private ByteSink entries = new ByteSink(128);
  private long count;

  /** See {@link ListpackDialect}. */
  boolean pads = true;

  boolean isEmpty() {
    return count == 0;
  }

  /** The size of the entries. */
  int bytes() {
    return entries.size();
  }

  void add(long number) {
    if (number >= 0 && number <= Byte.MAX_VALUE) { // It is its own tag.
      entries.u8((int) number).u8(1);
      count++;
      return;
    }
    byte[] packed = PackedElement.ofInteger(number);
    packed(packed, 0, packed.length);
  }

  void add(byte[] element) {
    byte[] packed = PackedElement.of(element);
    packed(packed, 0, packed.length);
  }

  @Override
  public void packed(byte[] array, int at, int length) {
    entries.shortRaw(array, at, length);
    if (length <= Byte.MAX_VALUE) {
      entries.u8(length);
      count++;
      return;
    }
    int back =
        PackedEncodings.backBytes(length) - (!pads && ListpackDialect.isAmbiguous(length) ? 1 : 0);
    for (int i = 0; i < back; i++) {
      int bits = length >>> (7 * (back - 1 - i)) & 0x7f;
      entries.u8(i > 0 ? bits | 0x80 : bits);
    }
    count++;
  }

  /** Moves the elements of another builder to the end of this one. */
  void takeAll(ListpackBuilder other) {
    entries.raw(other.entries.array(), 0, other.entries.size());
    count += other.count;
    other.clear();
  }

  /** Writes the listpack as a string and empties this builder. */
  void drainTo(RdbWriter writer) {
    int total = entries.size() + FRAME_BYTES;
    writer.length(total);
    writer.littleEndian(total, 4);
    writer.littleEndian(Math.min(count, UNCOUNTED), 2);
    writer.raw(entries);
    writer.littleEndian(0xff, 1);
    clear();
  }

  private void clear() {
    if (entries.size() > MAX_RETAINED_BYTES) {
      entries = new ByteSink(128);
    }
    entries.clear();
    count = 0;
  }
}
