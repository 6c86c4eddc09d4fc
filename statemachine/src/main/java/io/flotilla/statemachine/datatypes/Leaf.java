package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Sequence of packed records in one array, with free space at both ends.
 *
 * <pre>
 *   array  [ free | record record record … | free ]
 *                 start                     end
 * </pre>
 *
 * <p>All collections are built from leaves: a small value is one leaf, and a large one is a {@link
 * LeafSequence}. The owner defines the record format; a leaf only opens and closes gaps by moving
 * the shorter side. The array grows by a sixteenth of the used size, which amortizes growth and
 * wastes less than a size-class allocator, and it shrinks once the free space exceeds an eighth,
 * because no budget charges free space. Free space is left on the side that grows, so pushes at a
 * list's head find it there. A queue, which grows at one end and shrinks at the other, occasionally
 * slides back within its array.
 *
 * <p>Invariant: 0 ≤ start ≤ end ≤ array.length; {@code count} records fill start to end exactly.
 */
final class Leaf {
  /** Free space that is never released: the reallocation would cost more than it saves. */
  private static final int TOLERATED_BYTES = 32;

  private static final int MAX_COPY_ROOM_BYTES = 256;

  /** Overhead of a leaf and its enclosing value, excluding the array. */
  static final long OVERHEAD_BYTES = 56;

  /** The size of this object. */
  static final int OBJECT_BYTES = 40;

  byte[] array;
  int start;
  int end;

  /** The number of records. */
  int count;

  /** The length that its {@link LeafSequence} last accounted for. */
  int countedBytes;

  /** The same for its capacity. */
  int countedCapacity;

  /**
   * Token of the owner that may modify this leaf in place; all others must copy it first ({@link
   * LeafSequence#writable}). Null in a single-leaf value.
   */
  @Nullable Object owner;

  private Leaf(byte[] array, int start, int end, int count, @Nullable Object owner) {
    this.array = array;
    this.start = start;
    this.end = end;
    this.count = count;
    this.owner = owner;
  }

  /** Creates an empty leaf. */
  static Leaf empty() {
    return new Leaf(new byte[0], 0, 0, 0, null);
  }

  /** Creates a leaf with one record. */
  static Leaf of(byte[] record) {
    return new Leaf(record, 0, record.length, 1, null);
  }

  /** Creates a leaf that takes over an array filled with this many records. */
  static Leaf of(byte[] records, int count) {
    return new Leaf(records, 0, records.length, count, null);
  }

  /** The bytes used by records. */
  int length() {
    return end - start;
  }

  /** The {@link Value#footprint} of a value that consists of this leaf. */
  long footprint() {
    return OVERHEAD_BYTES + length() + length() / 32;
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    tally.addArray(array.length);
  }

  /** The size of the array in bytes. */
  int capacity() {
    return array.length;
  }

  /** Copies the records into a new array. */
  Leaf copy(@Nullable Object newOwner) {
    return copy(newOwner, length());
  }

  /** The same with room for a short record, so that the next write need not copy them again. */
  Leaf copyForWriting(Object newOwner) {
    return copy(newOwner, length() + Math.min(length() / 16, MAX_COPY_ROOM_BYTES));
  }

  private Leaf copy(@Nullable Object newOwner, int capacity) {
    byte[] records = Arrays.copyOfRange(array, start, start + capacity);
    Leaf copy = new Leaf(records, 0, length(), count, newOwner);
    copy.countedBytes = countedBytes;
    copy.countedCapacity = countedCapacity;
    return copy;
  }

  /**
   * Replaces {@code removed} bytes at {@code at} with a gap of {@code inserted} bytes and returns
   * the gap's offset. May reallocate the array. The caller fills the gap and updates the count.
   */
  int gap(int at, int removed, int inserted) {
    int growth = inserted - removed;
    if (growth > 0) {
      return grow(at, removed, inserted, growth);
    }
    int before = at - start;
    int after = end - at - removed;
    int gap = at;
    if (before < after) {
      System.arraycopy(array, start, array, start - growth, before);
      start -= growth;
      gap -= growth;
    } else {
      System.arraycopy(array, at + removed, array, at + inserted, after);
      end += growth;
    }
    if (array.length - length() > length() / 8 + TOLERATED_BYTES) {
      gap -= start;
      resize(length() + length() / 16, 0);
      gap += start;
    }
    return gap;
  }

  private int grow(int at, int removed, int inserted, int growth) {
    int before = at - start;
    int after = end - at - removed;
    boolean moveTail = after <= before;
    if (moveTail && array.length - end >= growth) {
      System.arraycopy(array, at + removed, array, at + inserted, after);
      end += growth;
      return at;
    }
    if (!moveTail && start >= growth) {
      System.arraycopy(array, start, array, start - growth, before);
      start -= growth;
      return at - growth;
    }
    int needed = length() + growth;
    boolean enough = array.length - needed >= needed >>> 5;
    byte[] target = enough ? array : new byte[capacityFor(needed)];
    int newStart = moveTail ? 0 : target.length - needed;
    if (moveTail) { // within one array, first copy the side that moves away from the gap
      System.arraycopy(array, start, target, newStart, before);
      System.arraycopy(array, at + removed, target, newStart + before + inserted, after);
    } else {
      System.arraycopy(array, at + removed, target, newStart + before + inserted, after);
      System.arraycopy(array, start, target, newStart, before);
    }
    array = target;
    start = newStart;
    end = newStart + needed;
    return newStart + before;
  }

  /** Adds a sixteenth and rounds up to the heap's 8-byte alignment. */
  private static int capacityFor(int needed) {
    long padded = needed + (needed >>> 4) + 7L & ~7L;
    return (int) Math.min(padded, Integer.MAX_VALUE - 8);
  }

  private void resize(int capacity, int newStart) {
    byte[] resized = new byte[capacity];
    System.arraycopy(array, start, resized, newStart, length());
    end = newStart + length();
    start = newStart;
    array = resized;
  }

  /** Inserts a record at {@code at}, which must be a record boundary. */
  void insert(int at, byte[] record) {
    int gap = gap(at, 0, record.length);
    System.arraycopy(record, 0, array, gap, record.length);
    count++;
  }

  /** Removes the record of {@code length} bytes that starts at {@code at}. */
  void remove(int at, int length) {
    gap(at, length, 0);
    count--;
  }

  /** Moves the {@code countAfter} records from {@code at} onward into a new leaf. */
  Leaf split(int at, int countAfter) {
    Leaf right = new Leaf(Arrays.copyOfRange(array, at, end), 0, end - at, countAfter, owner);
    end = at;
    count -= countAfter;
    resize(length(), 0);
    return right;
  }

  /** Appends all records of another leaf. */
  void append(Leaf other) {
    int gap = gap(end, 0, other.length());
    System.arraycopy(other.array, other.start, array, gap, other.length());
    count += other.count;
  }

  /** Makes room for appending, up to this total length. */
  void reserve(int capacity) {
    if (array.length < capacity) {
      resize(capacity, 0);
    }
  }

  /** Releases all free space. */
  void trim() {
    if (array.length > length()) {
      resize(length(), 0);
    }
  }
}
