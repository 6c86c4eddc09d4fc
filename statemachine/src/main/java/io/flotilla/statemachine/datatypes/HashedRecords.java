package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.ShortCopies;
import io.flotilla.statemachine.bytes.SipHash;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Distinct members of a large hash, set or sorted set, each with a payload, ordered by keyed hash.
 *
 * <pre>
 *   record   hash (4 bytes) | member (packed) | payload
 *
 *   payload  hash: the value, packed      set: nothing      sorted set: the score, 8 bytes
 * </pre>
 *
 * <p><b>Why not a hash table.</b> A hash table's order depends on its capacity and history, but
 * three things must not: the meaning of a cursor after a failover, what a script sees, and the
 * replies of a replica restored from a snapshot. Records are ordered by the upper 32 bits of a
 * SipHash under the cluster's key, then by packed bytes, so the order depends only on the members.
 * A cursor is a position in the hash space, and no growing, shrinking, restoring or copying can
 * make a scan miss a member ({@link #scan}). The key is a cluster secret, so clients cannot flood a
 * single leaf.
 *
 * <p><b>Cost.</b> Records are stored contiguously in {@link Leaf leaves} of at most {@value
 * #LEAF_BYTES} bytes and {@value #LEAF_RECORDS} records. The overhead is about 8 bytes per member:
 * 4 for the hash, 1 or 2 for tags, and a share of the leaf's headers and free space. Redis's table
 * uses 56 or more. A search finds the leaf through the branches, then scans its records comparing
 * hashes. A record larger than a leaf gets its own leaf.
 *
 * <p>Invariants: records ascend by (hash, member); members with equal hashes are in the same leaf,
 * so the branches alone determine the leaf for a hash.
 */
final class HashedRecords {
  private static final int OBJECT_BYTES = 24;

  /** The payload is a packed element. */
  static final int ELEMENT = -1;

  /** Limits the bytes that a search scans and an insert moves: well under a microsecond. */
  static final int LEAF_BYTES = 2048;

  /** Keeps scans short when records are tiny. */
  static final int LEAF_RECORDS = 64;

  /** A longer record never shares a leaf, because splitting that leaf would copy it twice. */
  private static final int HUGE_BYTES = 4 * LEAF_BYTES;

  private static final int HASH_BYTES = 4;
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private final SipHash hash;
  private final int payloadBytes;
  private final LeafSequence leaves;

  /** Not observable: every access to the members first moves these to the leaves. */
  private @Nullable UnsortedRecords unsorted;

  /** Creates an empty collection. The payload size is a byte count or {@link #ELEMENT}. */
  HashedRecords(SipHash hash, int payloadBytes) {
    this(hash, payloadBytes, new LeafSequence());
  }

  private HashedRecords(SipHash hash, int payloadBytes, LeafSequence leaves) {
    this.hash = hash;
    this.payloadBytes = payloadBytes;
    this.leaves = leaves;
  }

  /** Visits a record in place, given the offsets of its packed member and payload. */
  @FunctionalInterface
  interface Visitor {
    void visit(byte[] array, int memberAt, int payloadAt);
  }

  /** The number of members. */
  long size() {
    return leaves.records() + (unsorted == null ? 0 : unsorted.count());
  }

  /**
   * Locates a member's record: the leaf position in the high 32 bits and the offset from the leaf's
   * start in the low 32. If absent, returns the complement of the insertion point, which is
   * negative.
   */
  private long find(int memberHash, byte[] packed) {
    sortAll();
    if (leaves.isEmpty()) {
      return ~0L;
    }
    int position = leaves.floor(Integer.toUnsignedLong(memberHash), leaf -> 0);
    Leaf leaf = leaves.leaf(position);
    byte[] array = leaf.array;
    int at = leaf.start;
    while (at < leaf.end) {
      int order = Integer.compareUnsigned((int) INT.get(array, at), memberHash);
      if (order == 0) {
        int length = PackedElement.length(array, at + HASH_BYTES);
        order =
            Arrays.compareUnsigned(
                array, at + HASH_BYTES, at + HASH_BYTES + length, packed, 0, packed.length);
        if (order == 0) {
          return (long) position << 32 | (at - leaf.start);
        }
      }
      if (order > 0) {
        break;
      }
      at = next(array, at);
    }
    return ~((long) position << 32 | (at - leaf.start));
  }

  private int hashOf(byte[] member) {
    return (int) (hash.hash(member) >>> 32);
  }

  private int payloadLength(byte[] array, int payloadAt) {
    return payloadBytes == ELEMENT ? PackedElement.length(array, payloadAt) : payloadBytes;
  }

  private int next(byte[] array, int at) {
    int payloadAt = at + HASH_BYTES + PackedElement.length(array, at + HASH_BYTES);
    return payloadAt + payloadLength(array, payloadAt);
  }

  private static long keyOf(Leaf leaf) {
    return Integer.toUnsignedLong((int) INT.get(leaf.array, leaf.start));
  }

  /** Visits the member's record. Returns whether it exists. */
  boolean visit(byte[] member, Visitor visitor) {
    long found = find(hashOf(member), PackedElement.of(member));
    if (found < 0) {
      return false;
    }
    Leaf leaf = leaves.leaf((int) (found >>> 32));
    visitAt(leaf, leaf.start + (int) found, visitor);
    return true;
  }

  private static void visitAt(Leaf leaf, int at, Visitor visitor) {
    int memberAt = at + HASH_BYTES;
    visitor.visit(leaf.array, memberAt, memberAt + PackedElement.length(leaf.array, memberAt));
  }

  /** Whether the member exists. */
  boolean contains(byte[] member) {
    return find(hashOf(member), PackedElement.of(member)) >= 0;
  }

  /** Adds a member or replaces its payload. Returns whether it is new. */
  boolean put(byte[] member, byte[] payload) {
    return put(hashOf(member), PackedElement.of(member), payload);
  }

  /** Adds a member unless it exists. Returns whether it is new. */
  boolean putIfAbsent(byte[] member, byte[] payload) {
    int memberHash = hashOf(member);
    byte[] packed = PackedElement.of(member);
    long found = find(memberHash, packed);
    return found < 0 && put(found, memberHash, packed, payload);
  }

  private boolean put(int memberHash, byte[] packed, byte[] payload) {
    return put(find(memberHash, packed), memberHash, packed, payload);
  }

  private boolean put(long found, int memberHash, byte[] packed, byte[] payload) {
    if (found >= 0 && payload.length > HUGE_BYTES) {
      removeAt(found);
      put(memberHash, packed, payload);
      return false;
    }
    if (found >= 0) {
      replace((int) (found >>> 32), (int) found + HASH_BYTES + packed.length, payload);
      return false;
    }
    byte[] record = new byte[HASH_BYTES + packed.length + payload.length];
    INT.set(record, 0, memberHash);
    System.arraycopy(packed, 0, record, HASH_BYTES, packed.length);
    System.arraycopy(payload, 0, record, HASH_BYTES + packed.length, payload.length);
    if (leaves.isEmpty()) {
      Leaf only = Leaf.of(record);
      leaves.insertAfter(LeafSequence.NONE, only, keyOf(only));
      return true;
    }
    int position = (int) (~found >>> 32);
    Leaf neighbor = leaves.leaf(position);
    if (Math.max(record.length, neighbor.length()) > HUGE_BYTES && !has(neighbor, memberHash)) {
      insertAlone(position, (int) ~found, Leaf.of(record));
      return true;
    }
    Leaf leaf = leaves.writable(position);
    int at = leaf.start + (int) ~found;
    boolean atTheEnd = at == leaf.end && position == leaves.last();
    leaf.insert(at, record);
    leaves.changed(position, keyOf(leaf));
    maybeSplit(position, atTheEnd ? record.length : 0);
    return true;
  }

  private boolean has(Leaf leaf, int memberHash) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf.array, at)) {
      if ((int) INT.get(leaf.array, at) == memberHash) {
        return true;
      }
    }
    return false;
  }

  /** Inserts a single-record leaf at an offset within another leaf, splitting that leaf there. */
  private void insertAlone(int position, int offset, Leaf single) {
    long key = keyOf(single);
    if (offset == 0) {
      leaves.insertAfter(leaves.previous(position), single, key);
      return;
    }
    if (offset < leaves.leaf(position).length()) {
      Leaf left = leaves.writable(position);
      int countAfter = 0;
      for (int at = left.start + offset; at < left.end; at = next(left.array, at)) {
        countAfter++;
      }
      Leaf right = left.split(left.start + offset, countAfter);
      leaves.changed(position, keyOf(left));
      leaves.insertAfter(position, right, keyOf(right));
    }
    leaves.insertAfter(leaves.floor(key, first -> 0), single, key);
  }

  private void replace(int position, int offset, byte[] payload) {
    Leaf leaf = leaves.writable(position);
    int at = leaf.start + offset;
    int gap = leaf.gap(at, payloadLength(leaf.array, at), payload.length);
    System.arraycopy(payload, 0, leaf.array, gap, payload.length);
    leaves.resized(leaf);
    maybeSplit(position, 0);
    maybeJoin(position, leaf);
  }

  private void maybeJoin(int position, Leaf leaf) {
    if (leaf.count < LEAF_RECORDS / 4 && leaf.length() < LEAF_BYTES / 4) {
      leaves.maybeJoin(position, LEAF_BYTES / 2, LEAF_RECORDS / 2);
    }
  }

  /**
   * Splits an oversized leaf near its middle, or before the {@code added} bytes just appended at
   * the very end, so that records arriving in order (as from a snapshot) fill their leaves.
   */
  private void maybeSplit(int position, int added) {
    Leaf leaf = leaves.leaf(position);
    if (leaf.count == 1 || (leaf.count <= LEAF_RECORDS && leaf.length() <= LEAF_BYTES)) {
      return;
    }
    int target = added > 0 ? leaf.end - added : leaf.start + leaf.length() / 2;
    int splitAt = -1;
    int countBefore = 0;
    int lastHash = (int) INT.get(leaf.array, leaf.start);
    int count = 1;
    for (int at = next(leaf.array, leaf.start); at < leaf.end; at = next(leaf.array, at)) {
      int currentHash = (int) INT.get(leaf.array, at);
      if (currentHash != lastHash) {
        splitAt = at;
        countBefore = count;
        if (at >= target) {
          break;
        }
      }
      lastHash = currentHash;
      count++;
    }
    if (splitAt < 0) {
      return; // all hashes are equal: the leaf stays oversized
    }
    long leftKey = keyOf(leaf);
    int offset = splitAt - leaf.start;
    Leaf left = leaves.writable(position);
    Leaf right = left.split(left.start + offset, left.count - countBefore);
    long rightKey = keyOf(right);
    leaves.changed(position, leftKey);
    leaves.insertAfter(position, right, rightKey);
    maybeSplit(leaves.floor(rightKey, first -> 0), 0);
    maybeSplit(leaves.floor(leftKey, first -> 0), 0);
  }

  /** Adds this many absent members, each packed and followed by its payload, for {@link #sort}. */
  void addUnsorted(byte[] members, int count) {
    byte[] records = new byte[members.length + count * HASH_BYTES];
    int[] offsets = new int[count + 1];
    for (int i = 0; i < count; i++) {
      offsets[i + 1] = writeRecord(members, offsets[i] - i * HASH_BYTES, records, offsets[i]);
    }
    if (unsorted == null) {
      unsorted = new UnsortedRecords();
    }
    unsorted.add(records, offsets);
  }

  /** Copies a member and its payload, preceded by the hash. Returns the end of the record. */
  private int writeRecord(byte[] members, int from, byte[] records, int at) {
    int payloadAt = from + PackedElement.length(members, from);
    if (PackedElement.isInteger(members, from)) {
      INT.set(records, at, hashOf(PackedElement.bytes(members, from)));
    } else {
      int unpacked = PackedElement.unpackedLength(members, from);
      INT.set(records, at, (int) (hash.hash(members, payloadAt - unpacked, unpacked) >>> 32));
    }
    int length = payloadAt + payloadLength(members, payloadAt) - from;
    ShortCopies.append(members, from, records, at + HASH_BYTES, length);
    return at + HASH_BYTES + length;
  }

  private void sortAll() {
    if (unsorted != null) {
      sort(Long.MAX_VALUE);
    }
  }

  /** Moves at least this many unsorted records to the leaves, or all if there are fewer. */
  void sort(long count) {
    UnsortedRecords pending = unsorted;
    if (pending == null) {
      return;
    }
    unsorted = null; // so that inserting a record does not sort the others
    long target = Math.max(0, pending.count() - count);
    while (pending.count() > target) {
      insertBucket(pending.takeBucket());
    }
    unsorted = pending.count() == 0 ? null : pending;
  }

  private void insertBucket(Leaf bucket) {
    long[] order = UnsortedRecords.sort(hashesAndOffsets(bucket));
    ByteSink buffer = new ByteSink(LEAF_BYTES);
    for (int i = 0; i < order.length; ) {
      if (followsAll(order[i] >>> 32)) {
        i = appendLeaf(bucket.array, order, i, buffer);
      } else {
        insertRecord(bucket.array, (int) order[i++]);
      }
    }
  }

  private long[] hashesAndOffsets(Leaf bucket) {
    long[] numbers = new long[bucket.count];
    for (int i = 0, at = 0; i < numbers.length; i++, at = next(bucket.array, at)) {
      numbers[i] = (long) (int) INT.get(bucket.array, at) << 32 | at;
    }
    return numbers;
  }

  private boolean followsAll(long memberHash) {
    Leaf last = leaves.isEmpty() ? Leaf.empty() : leaves.leaf(leaves.last());
    for (int at = last.start; at < last.end; at = next(last.array, at)) {
      if (Integer.toUnsignedLong((int) INT.get(last.array, at)) >= memberHash) {
        return false;
      }
    }
    return true;
  }

  /** Appends a leaf of records with distinct hashes, and returns the index of the next record. */
  private int appendLeaf(byte[] array, long[] order, int from, ByteSink buffer) {
    buffer.clear();
    int i = from;
    for (; i < Math.min(order.length, from + LEAF_RECORDS); i++) {
      int at = (int) order[i];
      int length = next(array, at) - at;
      if (i > from
          && (buffer.size() + length > LEAF_BYTES || order[i] >>> 32 == order[i - 1] >>> 32)) {
        break;
      }
      buffer.shortRaw(array, at, length);
    }
    leaves.insertAfter(leaves.last(), Leaf.of(buffer.toByteArray(), i - from), order[from] >>> 32);
    return i;
  }

  private void insertRecord(byte[] array, int at) {
    int payloadAt = at + HASH_BYTES + PackedElement.length(array, at + HASH_BYTES);
    put(
        (int) INT.get(array, at),
        Arrays.copyOfRange(array, at + HASH_BYTES, payloadAt),
        Arrays.copyOfRange(array, payloadAt, next(array, at)));
  }

  /** Removes a member. Returns whether it existed. */
  boolean remove(byte[] member) {
    long found = find(hashOf(member), PackedElement.of(member));
    if (found >= 0) {
      removeAt(found);
    }
    return found >= 0;
  }

  private void removeAt(long found) {
    int position = (int) (found >>> 32);
    if (leaves.leaf(position).count == 1) {
      leaves.remove(position);
      return;
    }
    Leaf leaf = leaves.writable(position);
    int at = leaf.start + (int) found;
    leaf.remove(at, next(leaf.array, at) - at);
    leaves.changed(position, keyOf(leaf));
    maybeJoin(position, leaf);
  }

  /** Visits the record at the given rank, 0 to {@link #size} − 1. */
  void visitRank(long rank, Visitor visitor) {
    visitRanks(rank, 1, visitor);
  }

  /** Visits {@code count} records starting at a rank. The records must exist. */
  void visitRanks(long from, long count, Visitor visitor) {
    sortAll();
    if (count <= 0) {
      return;
    }
    long located = leaves.locate(from);
    int skipped = (int) located;
    long remaining = count;
    for (int position = (int) (located >>> 32); remaining > 0; position = leaves.next(position)) {
      Leaf leaf = leaves.leaf(position);
      for (int at = leaf.start; at < leaf.end && remaining > 0; at = next(leaf.array, at)) {
        if (skipped > 0) {
          skipped--;
        } else {
          visitAt(leaf, at, visitor);
          remaining--;
        }
      }
    }
  }

  /** Visits all records in order. */
  void forEach(Visitor visitor) {
    sortAll();
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      forEach(leaves.leaf(position), visitor);
    }
  }

  private void forEach(Leaf leaf, Visitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf.array, at)) {
      visitAt(leaf, at, visitor);
    }
  }

  /**
   * Visits at least {@code count} records from the cursor, if that many remain, keeping members
   * with equal hashes together. Returns the next cursor, or 0 at the end.
   *
   * <p>A cursor is 1 + the next hash, or 0 to start, so it is valid on every replica. A member that
   * exists for the whole scan is visited exactly once.
   */
  long scan(long cursor, long count, Visitor visitor) {
    sortAll();
    long from = Math.max(0, cursor - 1);
    if (leaves.isEmpty() || cursor < 0 || from > 0xffff_ffffL) {
      return 0;
    }
    long visited = 0;
    long lastHash = -1;
    for (int position = leaves.floor(from, leaf -> 0);
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      Leaf leaf = leaves.leaf(position);
      for (int at = leaf.start; at < leaf.end; at = next(leaf.array, at)) {
        long currentHash = Integer.toUnsignedLong((int) INT.get(leaf.array, at));
        if (currentHash < from) {
          continue;
        }
        if (visited >= count && currentHash != lastHash) {
          return 1 + currentHash;
        }
        visitAt(leaf, at, visitor);
        lastHash = currentHash;
        visited++;
      }
    }
    return 0;
  }

  /** The leaves, which are valid until the next change. */
  Leaf[] leaves() {
    sortAll();
    return leaves.all();
  }

  /** Returns an independent copy. Leaves are shared and copied on write. */
  HashedRecords copy() {
    sortAll();
    return new HashedRecords(hash, payloadBytes, leaves.copy());
  }

  /** See {@link Value#reportCopies}. */
  void reportCopies(@Nullable LongConsumer listener) {
    leaves.reportCopies(listener);
  }

  /** The bytes of the records, counted up to this limit. */
  long bytesUpTo(long limit) {
    return leaves.bytesUpTo(limit) + (unsorted == null ? 0 : unsorted.bytes());
  }

  long footprint() {
    return LeafSequence.footprint(bytesUpTo(Long.MAX_VALUE));
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    leaves.tallyHeap(tally);
    if (unsorted != null) {
      unsorted.tallyHeap(tally);
    }
  }

  /** Emits the members in order, each followed by its payload if that is an element. */
  void emit(ElementVisitor visitor) {
    sortAll();
    leaves.emit(this::emit, visitor);
  }

  private void emit(Leaf leaf, ElementVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf.array, at)) {
      int memberAt = at + HASH_BYTES;
      PackedElement.emit(leaf.array, memberAt, visitor);
      if (payloadBytes == ELEMENT) {
        PackedElement.emit(
            leaf.array, memberAt + PackedElement.length(leaf.array, memberAt), visitor);
      }
    }
  }

  /** Captures the current records, one chunk per leaf. Later changes do not affect the capture. */
  ElementChunks capture() {
    sortAll();
    return new ElementChunks.Leaves(leaves, this::emit);
  }

  /** Checks the invariants; for tests. */
  void validate() {
    sortAll();
    leaves.validate();
    long lastHash = -1;
    byte[] lastMember = {};
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      Leaf leaf = leaves.leaf(position);
      LeafSequence.check(
          leaves.key(position) == keyOf(leaf), "leaf key does not match its first record");
      LeafSequence.check(lastHash != keyOf(leaf), "members with equal hashes span two leaves");
      int count = 0;
      int at = leaf.start;
      for (; at < leaf.end; at = next(leaf.array, at)) {
        long currentHash = Integer.toUnsignedLong((int) INT.get(leaf.array, at));
        int memberAt = at + HASH_BYTES;
        byte[] member = PackedElement.bytes(leaf.array, memberAt);
        LeafSequence.check(
            (int) currentHash == hashOf(member), "stored hash does not match its member");
        byte[] packed = PackedElement.of(member);
        LeafSequence.check(
            currentHash > lastHash
                || (currentHash == lastHash && Arrays.compareUnsigned(packed, lastMember) > 0),
            "members are not in ascending order");
        lastHash = currentHash;
        lastMember = packed;
        count++;
      }
      LeafSequence.check(at == leaf.end, "record extends past the end of its leaf");
      LeafSequence.check(count == leaf.count, "leaf record count mismatch");
    }
  }
}
