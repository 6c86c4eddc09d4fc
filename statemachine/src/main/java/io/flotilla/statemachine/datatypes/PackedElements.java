package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ShortCopies;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A sequence of {@link PackedElement packed elements} in one array, addressed by their offsets.
 *
 * <p>Redis's listpacks and Flotilla's compact values have the same element format. This class
 * carries elements from one to the other without unpacking each into an array of its own.
 *
 * <p>Invariant: every element is in its canonical form, so equal elements have equal bytes.
 */
public final class PackedElements {
  /** The most pairs that {@link #hasDistinctKeys} examines, which bounds its table. */
  private static final int MAX_CHECKED_PAIRS = 1 << 16;

  /** The most collisions for one key, which bounds the work that crafted keys can cause. */
  private static final int MAX_PROBES = 16;

  private final ByteSink sink;
  private int count;

  /** Creates an empty sequence with room for this many bytes. */
  public PackedElements(int capacityBytes) {
    sink = new ByteSink(capacityBytes);
  }

  /** Appends a listpack element with a valid tag, given its length including the tag. */
  public void add(byte[] array, int at, int length) {
    if (length == 1) { // a small integer or the empty string
      sink.u8(array[at]);
    } else if (PackedElement.isCanonical(array, at, length)) {
      sink.raw(array, at, length);
    } else {
      byte[] canonical = PackedElement.of(PackedElement.bytes(array, at));
      sink.raw(canonical, 0, canonical.length);
    }
    count++;
  }

  /**
   * Appends a listpack's entries from this offset on, as long as they are short, valid and
   * canonical. Returns the offset of the first other entry, or of the end marker.
   */
  public int addCommonEntries(byte[] listpack, int from) {
    byte[] target = sink.array();
    int to = sink.size();
    int at = from;
    int end = Math.min(listpack.length - 1, from + (target.length - to));
    int added = 0;
    while (at + 1 < end) {
      byte tag = listpack[at];
      if (tag >= 0 && listpack[at + 1] == 1) {
        target[to++] = tag;
        at += 2;
      } else {
        int length = PackedElement.fixedLength(tag);
        if (length == 0
            || length >= end - at
            || listpack[at + length] != length
            || !PackedElement.isCanonical(listpack, at, length)) {
          break;
        }
        ShortCopies.append(listpack, at, target, to, length);
        to += length;
        at += length + 1;
      }
      added++;
    }
    sink.extendTo(to);
    count += added;
    return at;
  }

  /** Packs and appends an element. */
  public void pack(byte[] element) {
    byte[] packed = PackedElement.of(element);
    sink.raw(packed, 0, packed.length);
    count++;
  }

  /** Packs and appends the source's next block. Most short ones need no array of their own. */
  public void pack(ByteSource source) {
    int length = source.count(1);
    if (length > PackedElement.TINY_STRING) {
      pack(source.raw(length));
      return;
    }
    int at = sink.size();
    source.copyTo(sink.u8(PackedElement.TINY_STRING_TAG | length), length);
    if (PackedElement.isCanonical(sink.array(), at, 1 + length)) {
      count++;
    } else {
      byte[] element = PackedElement.bytes(sink.array(), at);
      sink.extendTo(at);
      pack(element);
    }
  }

  /** The number of elements. */
  public int count() {
    return count;
  }

  /** The array of the elements, of which the first is at offset 0. Valid until the next change. */
  public byte[] array() {
    return sink.array();
  }

  /** The offset after the last element. */
  public int end() {
    return sink.size();
  }

  /** The offset of the element after this one. */
  public int next(int at) {
    return at + PackedElement.length(array(), at);
  }

  /** Whether the element is an integer in Redis's strict format. */
  public boolean isInteger(int at) {
    return PackedElement.isInteger(array(), at);
  }

  /** The value of an element that {@link #isInteger is an integer}. */
  public long integer(int at) {
    return PackedElement.integer(array(), at);
  }

  /** Unpacks all elements. */
  public List<byte[]> unpack() {
    List<byte[]> all = new ArrayList<>(count);
    for (int at = 0; at < end(); at = next(at)) {
      all.add(PackedElement.bytes(array(), at));
    }
    return all;
  }

  /**
   * Whether the elements certainly form pairs whose first elements are distinct. False also if that
   * is too costly to determine; the caller must then check it in another way.
   */
  boolean hasDistinctKeys() {
    int pairs = count / 2;
    if (count % 2 != 0 || pairs > MAX_CHECKED_PAIRS) {
      return false;
    }
    int bits = Integer.SIZE - Integer.numberOfLeadingZeros(pairs) + 2;
    int[] table = new int[1 << bits]; // offsets of keys, plus one
    byte[] array = array();
    for (int at = 0; at < end(); ) {
      int keyEnd = next(at);
      int bucket = hash(array, at, keyEnd) >>> (Integer.SIZE - bits);
      for (int probes = 0; table[bucket] != 0; probes++) {
        int other = table[bucket] - 1;
        if (probes == MAX_PROBES || Arrays.equals(array, other, next(other), array, at, keyEnd)) {
          return false;
        }
        bucket = (bucket + 1) & (table.length - 1);
      }
      table[bucket] = at + 1;
      at = next(keyEnd);
    }
    return true;
  }

  private static int hash(byte[] array, int from, int to) {
    int hash = 0;
    for (int at = from; at < to; at++) {
      hash = hash * 257 + array[at];
    }
    return hash * 0x9e3779b9;
  }
}
