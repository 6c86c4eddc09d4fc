package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ShortCopies;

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
    byte[] entry = java.util.Arrays.copyOf(packed, packed.length + lengthBytes(packed.length));
    writeLength(entry, packed.length, packed.length);
    return entry;
  }

  /** Writes the length that follows an element, and returns the offset after it. */
  private static int writeLength(byte[] array, int at, int length) {
    if (length < 1 << 7) {
      array[at] = (byte) length;
      return at + 1;
    }
    int end = at + lengthBytes(length);
    int left = length;
    for (int i = end - 1; i >= at; i--) {
      array[i] = (byte) ((left & 0x7f) | (i > at ? 0x80 : 0));
      left >>>= 7;
    }
    return end;
  }

  /**
   * Appends elements to the leaves of a list. Only a leaf of one element exceeds the given size.
   */
  static void appendAll(LeafSequence leaves, PackedElements elements, int leafBytes) {
    for (int from = 0; from < elements.end(); ) {
      int to = from;
      int bytes = 0;
      while (to < elements.end()) {
        int length = elements.next(to) - to;
        if (bytes > 0 && bytes + length + lengthBytes(length) > leafBytes) {
          break;
        }
        bytes += length + lengthBytes(length);
        to += length;
      }
      Leaf leaf = leafOf(elements, from, bytes);
      int last = leaves.last();
      if (last != LeafSequence.NONE && leaves.leaf(last).length() + bytes <= leafBytes) {
        leaves.writable(last).append(leaf);
        leaves.changed(last, 0);
      } else {
        leaves.insertAfter(last, leaf, 0);
      }
      from = to;
    }
  }

  /** Creates one leaf with all these elements. */
  static Leaf leafOf(PackedElements elements) {
    int bytes = elements.end();
    for (int at = 0; at < elements.end(); at = elements.next(at)) {
      bytes += lengthBytes(elements.next(at) - at);
    }
    return leafOf(elements, 0, bytes);
  }

  private static Leaf leafOf(PackedElements elements, int from, int bytes) {
    byte[] array = new byte[bytes];
    int count = 0;
    int source = from;
    for (int at = 0; at < bytes; count++) {
      int length = elements.next(source) - source;
      ShortCopies.append(elements.array(), source, array, at, length);
      at = writeLength(array, at + length, length);
      source += length;
    }
    return Leaf.of(array, count);
  }

  /** Visits the elements of a leaf without unpacking them. */
  static void forEachPacked(Leaf leaf, PackedVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; ) {
      int length = PackedElement.length(leaf.array, at);
      visitor.packed(leaf.array, at, length);
      at += length + lengthBytes(length);
    }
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
