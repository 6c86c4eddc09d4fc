package io.flotilla.statemachine.datatypes;

/**
 * Layout of list elements in a {@link Leaf}: each packed element is followed by its packed length,
 * encoded to be read backward.
 *
 * <pre>
 *   element(packed) length   element(packed) length   …
 *                   ◄─────                   ◄─────     seven bits a byte, the last byte first
 * </pre>
 *
 * <p>A leaf can therefore be traversed from either end. This is Redis's listpack layout.
 */
final class PackedList {
  private PackedList() {}

  /** Packs an element and appends its length. */
  static byte[] entry(byte[] bytes) {
    byte[] packed = PackedElement.of(bytes);
    int length = packed.length;
    byte[] entry = java.util.Arrays.copyOf(packed, length + lengthBytes(length));
    int left = length;
    for (int i = entry.length - 1; i >= length; i--) {
      entry[i] = (byte) ((left & 0x7f) | (i > length ? 0x80 : 0));
      left >>>= 7;
    }
    return entry;
  }

  private static int lengthBytes(int length) {
    return length < 1 << 7
        ? 1
        : length < 1 << 14 ? 2 : length < 1 << 21 ? 3 : length < 1 << 28 ? 4 : 5;
  }

  /** The offset of the next element. */
  static int next(byte[] array, int at) {
    int length = PackedElement.length(array, at);
    return at + length + lengthBytes(length);
  }

  /** The offset of the previous element. */
  static int previous(byte[] array, int at) {
    int length = 0;
    int shift = 0;
    int i = at;
    do {
      i--;
      length |= (array[i] & 0x7f) << shift;
      shift += 7;
    } while (array[i] < 0);
    return i - length;
  }

  /**
   * The offset of the element at an index, 0 to {@code leaf.count} − 1. Seeks from the nearer end.
   */
  static int seek(Leaf leaf, int index) {
    if (index <= leaf.count / 2) {
      int at = leaf.start;
      for (int i = 0; i < index; i++) {
        at = next(leaf.array, at);
      }
      return at;
    }
    int at = leaf.end;
    for (int i = leaf.count; i > index; i--) {
      at = previous(leaf.array, at);
    }
    return at;
  }
}
