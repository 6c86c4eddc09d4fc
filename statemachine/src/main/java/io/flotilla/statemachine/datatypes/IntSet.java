package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.Integers;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Redis's intset: distinct 64-bit integers in ascending order, all stored at the width (2, 4 or 8
 * bytes) that the widest needs.
 *
 * <p>Lookups use binary search and inserts shift the following elements; both are cheap for a few
 * hundred integers. The width grows as needed and never shrinks.
 */
final class IntSet {
  private static final int OBJECT_BYTES = 16;

  private static final VarHandle SHORT =
      MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  /** Integers per chunk of a capture: a few KB of digits. */
  private static final int CHUNK_INTEGERS = 512;

  private final Leaf leaf;
  private int width;

  IntSet() {
    this(Leaf.empty(), Short.BYTES);
  }

  private IntSet(Leaf leaf, int width) {
    this.leaf = leaf;
    this.width = width;
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    leaf.tallyHeap(tally);
  }

  static IntSet ofLeaf(Leaf leaf) {
    return new IntSet(leaf, leaf.length() / leaf.count);
  }

  @Nullable PackedValue packed() {
    return PackedValue.ofLeaf(PackedValue.Format.INTEGER_SET, leaf);
  }

  /** Takes over an array of ascending little-endian integers of this width. */
  static IntSet of(byte[] integers, int width) {
    return new IntSet(Leaf.of(integers, integers.length / width), width);
  }

  /** Creates a set of ascending integers. */
  static IntSet of(long[] integers) {
    int count = integers.length;
    int width =
        count == 0 ? Short.BYTES : Math.max(widthOf(integers[0]), widthOf(integers[count - 1]));
    IntSet set = of(new byte[count * width], width);
    for (int i = 0; i < count; i++) {
      set.write(set.leaf.array, i * width, integers[i]);
    }
    return set;
  }

  int size() {
    return leaf.count;
  }

  /** The integer at the given index in ascending order. */
  long at(int index) {
    int at = leaf.start + index * width;
    return switch (width) {
      case Short.BYTES -> (short) SHORT.get(leaf.array, at);
      case Integer.BYTES -> (int) INT.get(leaf.array, at);
      default -> (long) LONG.get(leaf.array, at);
    };
  }

  boolean contains(long value) {
    return find(value) >= 0;
  }

  /** The index of the integer, or the complement of its insertion point. */
  private int find(long value) {
    int low = 0;
    int high = leaf.count - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      long candidate = at(middle);
      if (candidate < value) {
        low = middle + 1;
      } else if (candidate > value) {
        high = middle - 1;
      } else {
        return middle;
      }
    }
    return ~low;
  }

  /** Adds an integer. Returns whether it is new. */
  boolean add(long value) {
    int index = find(value);
    if (index >= 0) {
      return false;
    }
    widen(widthOf(value));
    int gap = leaf.gap(leaf.start + ~index * width, 0, width);
    write(leaf.array, gap, value);
    leaf.count++;
    return true;
  }

  /** Removes an integer. Returns whether it existed. */
  boolean remove(long value) {
    int index = find(value);
    if (index >= 0) {
      leaf.remove(leaf.start + index * width, width);
    }
    return index >= 0;
  }

  private void widen(int newWidth) {
    if (newWidth > width) {
      long[] values = new long[leaf.count];
      for (int i = 0; i < values.length; i++) {
        values[i] = at(i);
      }
      int grown = values.length * newWidth;
      leaf.gap(leaf.start, leaf.length(), grown);
      width = newWidth;
      for (int i = 0; i < values.length; i++) {
        write(leaf.array, leaf.start + i * width, values[i]);
      }
    }
  }

  private void write(byte[] array, int at, long value) {
    switch (width) {
      case Short.BYTES -> SHORT.set(array, at, (short) value);
      case Integer.BYTES -> INT.set(array, at, (int) value);
      default -> LONG.set(array, at, value);
    }
  }

  private static int widthOf(long value) {
    return value == (short) value ? Short.BYTES : value == (int) value ? Integer.BYTES : Long.BYTES;
  }

  void forEach(LongConsumer visitor) {
    for (int i = 0; i < leaf.count; i++) {
      visitor.accept(at(i));
    }
  }

  /**
   * The minimum bytes that the integers need. This is the same on a replica restored from a
   * snapshot, which never held wider ones.
   */
  int bytes() {
    return size() == 0 ? 0 : size() * Math.max(widthOf(at(0)), widthOf(at(size() - 1)));
  }

  /** Writes the integers little-endian, in {@link #bytes} bytes. The set must not be empty. */
  void writeTo(ByteSink sink) {
    int needed = bytes() / size();
    if (needed == width) {
      sink.raw(leaf.array, leaf.start, leaf.length());
      return;
    }
    for (int at = leaf.start; at < leaf.end; at += width) {
      sink.raw(leaf.array, at, needed);
    }
  }

  void emit(ElementVisitor visitor) {
    emit(0, size(), visitor);
  }

  private void emit(int from, int to, ElementVisitor visitor) {
    for (int i = from; i < to; i++) {
      byte[] digits = Integers.format(at(i));
      visitor.element(digits, 0, digits.length);
    }
  }

  /** Captures the integers by copying them; there are few unless the limit has been raised. */
  ElementChunks capture() {
    IntSet captured = copy();
    return new ElementChunks() {
      @Override
      public int count() {
        return (captured.size() + CHUNK_INTEGERS - 1) / CHUNK_INTEGERS;
      }

      @Override
      public void emit(int chunk, ElementVisitor visitor) {
        int from = chunk * CHUNK_INTEGERS;
        captured.emit(from, Math.min(from + CHUNK_INTEGERS, captured.size()), visitor);
      }

      @Override
      public long unsharedBytes() {
        return captured.leaf.footprint();
      }

      @Override
      public void close() {
        // the copy is not shared
      }
    };
  }

  IntSet copy() {
    return new IntSet(leaf.copy(null), width);
  }

  /** Checks the invariants; for tests. */
  void validate() {
    LeafSequence.check(
        leaf.length() == leaf.count * width, "intset length does not match its count");
    for (int i = 1; i < leaf.count; i++) {
      LeafSequence.check(at(i - 1) < at(i), "integers are not in ascending order");
    }
  }
}
