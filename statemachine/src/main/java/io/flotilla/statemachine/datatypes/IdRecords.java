package io.flotilla.statemachine.datatypes;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Ordered set of stream IDs, each with a fixed-length payload. Implements the pending entries lists
 * of groups and consumers.
 *
 * <pre>
 *   record   ms(8) seq(8) payload
 * </pre>
 *
 * <p>Records are stored contiguously in the leaves of a {@link LeafSequence} and found by binary
 * search, first among leaves and then within one. An ID costs 16 bytes plus one or two of overhead.
 * A list filled in order, as groups do, has full leaves.
 *
 * <p>A <i>location</i> has the leaf position in the high 32 bits and the record's rank within the
 * leaf in the low 32. It is valid until records are added or removed.
 */
final class IdRecords {
  /** No location. */
  static final long NO_LOCATION = -1;

  static final int ID_BYTES = 16;

  /** Limits the bytes that an insert moves: well under a microsecond. */
  private static final int LEAF_BYTES = 2048;

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final int width;
  private final LeafSequence leaves;

  /** Creates an empty set with the given payload size per ID. */
  IdRecords(int payloadBytes) {
    this(ID_BYTES + payloadBytes, new LeafSequence());
  }

  private IdRecords(int width, LeafSequence leaves) {
    this.width = width;
    this.leaves = leaves;
  }

  /** The number of ids. */
  long size() {
    return leaves.records();
  }

  private static long key(long ms) {
    return ms ^ Long.MIN_VALUE; // unsigned order
  }

  private static long ms(Leaf leaf, int at) {
    return (long) LONG.get(leaf.array, at);
  }

  private static long seq(Leaf leaf, int at) {
    return (long) LONG.get(leaf.array, at + 8);
  }

  private int floor(StreamId id) {
    return leaves.floor(
        key(id.ms()), first -> Long.compareUnsigned(id.seq(), seq(first, first.start)));
  }

  /** The location of an ID, or the complement of its insertion point if it is absent. */
  private long search(StreamId id) {
    if (leaves.isEmpty()) {
      return ~0L;
    }
    int position = floor(id);
    Leaf leaf = leaves.leaf(position);
    int low = 0;
    int high = leaf.count - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int at = leaf.start + middle * width;
      int order = StreamId.compare(ms(leaf, at), seq(leaf, at), id.ms(), id.seq());
      if (order == 0) {
        return (long) position << 32 | middle;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return ~((long) position << 32 | low);
  }

  /** The location of an id, or {@link #NO_LOCATION}. */
  long find(StreamId id) {
    return Math.max(NO_LOCATION, search(id));
  }

  /** The location of the first ID greater than or equal to this one, or {@link #NO_LOCATION}. */
  long ceiling(StreamId id) {
    if (leaves.isEmpty()) {
      return NO_LOCATION;
    }
    long found = search(id);
    return found >= 0 ? found : existing(~found);
  }

  /** The location of the first id, or {@link #NO_LOCATION}. */
  long first() {
    return leaves.isEmpty() ? NO_LOCATION : 0;
  }

  /** The location of the last id, or {@link #NO_LOCATION}. */
  long last() {
    int position = leaves.last();
    return position == LeafSequence.NONE
        ? NO_LOCATION
        : (long) position << 32 | (leaves.leaf(position).count - 1);
  }

  /** The location that follows, or {@link #NO_LOCATION}. */
  long next(long location) {
    return existing(location + 1);
  }

  /** Normalizes a location that may be just past the end of its leaf. */
  private long existing(long location) {
    int position = (int) (location >>> 32);
    if ((int) location < leaves.leaf(position).count) {
      return location;
    }
    int next = leaves.next(position);
    return next == LeafSequence.NONE ? NO_LOCATION : (long) next << 32;
  }

  /** The ID at a location. */
  StreamId id(long location) {
    Leaf leaf = leaf(location);
    int at = at(leaf, location);
    return new StreamId(ms(leaf, at), seq(leaf, at));
  }

  /** The leaf of a location. It must not be modified. */
  Leaf leaf(long location) {
    return leaves.leaf((int) (location >>> 32));
  }

  /** The payload's offset in the leaf's array. */
  int payloadAt(Leaf leaf, long location) {
    return at(leaf, location) + ID_BYTES;
  }

  private int at(Leaf leaf, long location) {
    return leaf.start + (int) location * width;
  }

  /** Adds an id, or replaces its payload. */
  void put(StreamId id, byte[] payload) {
    long found = search(id);
    if (found >= 0) {
      Leaf leaf = leaves.writable((int) (found >>> 32));
      System.arraycopy(payload, 0, leaf.array, payloadAt(leaf, found), payload.length);
      return;
    }
    byte[] record = new byte[width];
    LONG.set(record, 0, id.ms());
    LONG.set(record, 8, id.seq());
    System.arraycopy(payload, 0, record, ID_BYTES, payload.length);
    if (leaves.isEmpty()) {
      leaves.insertAfter(LeafSequence.NONE, Leaf.of(record), key(id.ms()));
      return;
    }
    int position = (int) (~found >>> 32);
    Leaf leaf = leaves.writable(position);
    boolean atTheEnd = (int) ~found == leaf.count && position == leaves.last();
    leaf.insert(at(leaf, ~found), record);
    leaves.changed(position, keyOf(leaf));
    if (leaf.length() > LEAF_BYTES) {
      int left = atTheEnd ? leaf.count - 1 : leaf.count / 2;
      Leaf right = leaf.split(leaf.start + left * width, leaf.count - left);
      leaves.changed(position, keyOf(leaf));
      leaves.insertAfter(position, right, keyOf(right));
    }
  }

  private static long keyOf(Leaf leaf) {
    return key(ms(leaf, leaf.start));
  }

  /** Removes an ID. Returns whether it existed. */
  boolean remove(StreamId id) {
    long found = search(id);
    if (found < 0) {
      return false;
    }
    int position = (int) (found >>> 32);
    Leaf leaf = leaves.writable(position);
    leaf.remove(at(leaf, found), width);
    if (leaf.count == 0) {
      leaves.remove(position);
      return true;
    }
    leaves.changed(position, keyOf(leaf));
    if (leaf.length() < LEAF_BYTES / 4) {
      leaves.maybeJoin(position, LEAF_BYTES / 2, Integer.MAX_VALUE);
    }
    return true;
  }

  /** Returns an independent copy. Leaves are shared and copied on write. */
  IdRecords copy() {
    return new IdRecords(width, leaves.copy());
  }

  /** Copies records that are never modified again, without writing to them. */
  IdRecords copyOfShared() {
    return new IdRecords(width, new LeafSequence(leaves));
  }

  /** The leaves. */
  LeafSequence leaves() {
    return leaves;
  }

  /** Checks the invariants; for tests. */
  void validate() {
    leaves.validate();
    StreamId last = null;
    for (long location = first(); location != NO_LOCATION; location = next(location)) {
      StreamId id = id(location);
      LeafSequence.check(last == null || id.isAfter(last), "IDs are not in ascending order");
      last = id;
    }
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      Leaf leaf = leaves.leaf(position);
      LeafSequence.check(
          leaf.length() == leaf.count * width, "leaf length does not match its record count");
      LeafSequence.check(
          leaves.key(position) == keyOf(leaf), "leaf key does not match its first record");
    }
  }
}
