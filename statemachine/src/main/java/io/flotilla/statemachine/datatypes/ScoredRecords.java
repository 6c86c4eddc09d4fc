package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HeapTally;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Members of a large sorted set ordered by (score, member). Serves rank and range queries.
 *
 * <pre>
 *   record   score (8 bytes) | member (packed)
 * </pre>
 *
 * <p>Redis uses a skip list with spans. Here the branches of a {@link LeafSequence} hold each
 * leaf's count and first score, so converting between rank, score and record touches two arrays and
 * one leaf, and a range is read from contiguous records. The overhead is 10 bytes per member,
 * compared with about 40 for a skip list node.
 *
 * <p>Invariant: records ascend by (score, member), where −0 equals 0 and members compare as byte
 * strings.
 */
final class ScoredRecords {
  private static final int OBJECT_BYTES = 16;

  /** Limits the bytes that a search scans and an insert moves. */
  private static final int LEAF_BYTES = 2048;

  /** Keeps scans short when members are tiny. */
  private static final int LEAF_RECORDS = 64;

  private static final int SCORE_BYTES = 8;
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final LeafSequence leaves;

  ScoredRecords() {
    this(new LeafSequence());
  }

  private ScoredRecords(LeafSequence leaves) {
    this.leaves = leaves;
  }

  /** Visits a record in place. */
  @FunctionalInterface
  interface Visitor {
    void visit(double score, byte[] array, int memberAt);
  }

  /** Maps a score to a long with the same ordering. */
  static long key(double score) {
    long bits = Double.doubleToRawLongBits(score + 0.0); // −0 becomes 0
    return bits ^ (bits >> 63 & Long.MAX_VALUE);
  }

  long size() {
    return leaves.records();
  }

  private static double scoreAt(byte[] array, int at) {
    return Double.longBitsToDouble((long) LONG.get(array, at));
  }

  private static long keyOf(Leaf leaf) {
    return key(scoreAt(leaf.array, leaf.start));
  }

  private static int next(byte[] array, int at) {
    return at + SCORE_BYTES + PackedElement.length(array, at + SCORE_BYTES);
  }

  private static int compare(byte[] array, int at, long key, byte[] member) {
    int order = Long.compare(key(scoreAt(array, at)), key);
    return order != 0 ? order : PackedElement.compare(array, at + SCORE_BYTES, member);
  }

  private int floor(long key, byte[] member) {
    return leaves.floor(
        key, leaf -> -PackedElement.compare(leaf.array, leaf.start + SCORE_BYTES, member));
  }

  /** Counts the records before this score and member. */
  long rank(long key, byte[] member) {
    if (leaves.isEmpty()) {
      return 0;
    }
    int position = floor(key, member);
    Leaf leaf = leaves.leaf(position);
    long rank = leaves.recordsBefore(position);
    for (int at = leaf.start;
        at < leaf.end && compare(leaf.array, at, key, member) < 0;
        at = next(leaf.array, at)) {
      rank++;
    }
    return rank;
  }

  /** Adds a record, which must not exist yet. */
  void add(double score, byte[] member) {
    byte[] packed = PackedElement.of(member);
    byte[] record = new byte[SCORE_BYTES + packed.length];
    LONG.set(record, 0, Double.doubleToRawLongBits(score));
    System.arraycopy(packed, 0, record, SCORE_BYTES, packed.length);
    long key = key(score);
    if (leaves.isEmpty()) {
      leaves.insertAfter(LeafSequence.NONE, Leaf.of(record), key);
      return;
    }
    int position = floor(key, member);
    if (isOversized(
        position)) { // keep it in its own leaf, so that it is not copied for each new neighbor
      Leaf oversized = leaves.leaf(position);
      boolean after = compare(oversized.array, oversized.start, key, member) < 0;
      int next = after ? leaves.next(position) : LeafSequence.NONE;
      if (next == LeafSequence.NONE || isOversized(next)) {
        leaves.insertAfter(after ? position : LeafSequence.NONE, Leaf.of(record), key);
        return;
      }
      position = next;
    }
    Leaf leaf = leaves.writable(position);
    int at = leaf.start;
    while (at < leaf.end && compare(leaf.array, at, key, member) < 0) {
      at = next(leaf.array, at);
    }
    boolean atTheEnd = at == leaf.end && position == leaves.last();
    leaf.insert(at, record);
    leaves.changed(position, keyOf(leaf));
    maybeSplit(position, atTheEnd);
  }

  /** Appends packed members with their packed scores, which ascend and follow all records. */
  void append(byte[] pairs) {
    ByteSink buffer = new ByteSink(LEAF_BYTES);
    for (int at = 0; at < pairs.length; ) {
      at = appendLeaf(pairs, at, buffer);
    }
  }

  private int appendLeaf(byte[] pairs, int from, ByteSink buffer) {
    buffer.clear();
    int at = from;
    int count = 0;
    for (; at < pairs.length && count < LEAF_RECORDS; count++) {
      int length = PackedElement.length(pairs, at);
      if (count > 0 && buffer.size() + SCORE_BYTES + length > LEAF_BYTES) {
        break;
      }
      long score = Double.doubleToRawLongBits(PackedElement.score(pairs, at + length));
      buffer.u64(Long.reverseBytes(score)).shortRaw(pairs, at, length);
      at += length + PackedElement.length(pairs, at + length);
    }
    Leaf leaf = Leaf.of(buffer.toByteArray(), count);
    leaves.insertAfter(leaves.last(), leaf, keyOf(leaf));
    return at;
  }

  /** Whether the leaf holds a single record that exceeds the leaf size limit. */
  private boolean isOversized(int position) {
    return leaves.leaf(position).count == 1 && leaves.leaf(position).length() > LEAF_BYTES;
  }

  /**
   * Splits an oversized leaf near its middle, or before the record just appended at the very end,
   * so that ever-increasing scores fill their leaves.
   */
  private void maybeSplit(int position, boolean atTheEnd) {
    Leaf leaf = leaves.leaf(position);
    if (leaf.count == 1 || (leaf.count <= LEAF_RECORDS && leaf.length() <= LEAF_BYTES)) {
      return;
    }
    int target = atTheEnd ? leaf.end : leaf.start + leaf.length() / 2;
    int at = next(leaf.array, leaf.start);
    int before = 1;
    while (before < leaf.count - 1 && at < target) {
      at = next(leaf.array, at);
      before++;
    }
    int offset = at - leaf.start;
    Leaf left = leaves.writable(position);
    Leaf right = left.split(left.start + offset, left.count - before);
    leaves.changed(position, keyOf(left));
    long rank = leaves.recordsBefore(position) + left.count;
    leaves.insertAfter(position, right, keyOf(right));
    maybeSplit((int) (leaves.locate(rank) >>> 32), false);
    maybeSplit((int) (leaves.locate(rank - 1) >>> 32), false);
  }

  /** Removes a record, which must exist. */
  void remove(double score, byte[] member) {
    removeRange(rank(key(score), member), 1);
  }

  /** Removes {@code count} records starting at a rank. The records must exist. */
  void removeRange(long from, long count) {
    long remaining = count;
    while (remaining > 0) {
      long located = leaves.locate(from);
      int position = (int) (located >>> 32);
      int inLeaf = (int) located;
      Leaf leaf = leaves.leaf(position);
      int here = (int) Math.min(remaining, leaf.count - inLeaf);
      if (here == leaf.count) {
        leaves.remove(position);
      } else {
        leaf = leaves.writable(position);
        int at = seek(leaf, leaf.start, inLeaf);
        int end = seek(leaf, at, here);
        leaf.gap(at, end - at, 0);
        leaf.count -= here;
        leaves.changed(position, keyOf(leaf));
        if (leaf.count < LEAF_RECORDS / 4 && leaf.length() < LEAF_BYTES / 4) {
          leaves.maybeJoin(position, LEAF_BYTES / 2, LEAF_RECORDS / 2);
        }
      }
      remaining -= here;
    }
  }

  private static int seek(Leaf leaf, int from, int records) {
    int at = from;
    for (int i = 0; i < records; i++) {
      at = next(leaf.array, at);
    }
    return at;
  }

  /** Visits {@code count} records in ascending order from a rank. The records must exist. */
  void ascend(long from, long count, Visitor visitor) {
    long remaining = count;
    long located = remaining > 0 ? leaves.locate(from) : 0;
    int position = (int) (located >>> 32);
    int inLeaf = (int) located;
    while (remaining > 0) {
      Leaf leaf = leaves.leaf(position);
      int at = seek(leaf, leaf.start, inLeaf);
      for (; at < leaf.end && remaining > 0; at = next(leaf.array, at)) {
        visitor.visit(scoreAt(leaf.array, at), leaf.array, at + SCORE_BYTES);
        remaining--;
      }
      inLeaf = 0;
      position = leaves.next(position);
    }
  }

  /** Visits {@code count} records in descending order from a rank. The records must exist. */
  void descend(long from, long count, Visitor visitor) {
    long remaining = count;
    long located = remaining > 0 ? leaves.locate(from) : 0;
    int position = (int) (located >>> 32);
    int inLeaf = (int) located;
    int[] offsets = new int[LEAF_RECORDS * 2];
    while (remaining > 0) {
      Leaf leaf = leaves.leaf(position);
      int records = inLeaf + 1;
      if (records > offsets.length) {
        offsets = new int[records];
      }
      int at = leaf.start;
      for (int i = 0; i < records; i++) {
        offsets[i] = at;
        at = next(leaf.array, at);
      }
      for (int i = inLeaf; i >= 0 && remaining > 0; i--, remaining--) {
        visitor.visit(scoreAt(leaf.array, offsets[i]), leaf.array, offsets[i] + SCORE_BYTES);
      }
      position = leaves.previous(position);
      inLeaf = position == LeafSequence.NONE ? 0 : leaves.leaf(position).count - 1;
    }
  }

  ScoredRecords copy() {
    return new ScoredRecords(leaves.copy());
  }

  /** See {@link Value#reportCopies}. */
  void reportCopies(@Nullable LongConsumer listener) {
    leaves.reportCopies(listener);
  }

  /** The bytes of the records, counted up to this limit. */
  long bytesUpTo(long limit) {
    return leaves.bytesUpTo(limit);
  }

  long footprint() {
    return leaves.footprint();
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    leaves.tallyHeap(tally);
  }

  /** Emits the members in order, each with its score. */
  void emit(ElementVisitor visitor) {
    leaves.emit(ScoredRecords::emit, visitor);
  }

  private static void emit(Leaf leaf, ElementVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf.array, at)) {
      PackedElement.emit(leaf.array, at + SCORE_BYTES, visitor);
      visitor.score(scoreAt(leaf.array, at));
    }
  }

  /** Captures the current records, one chunk per leaf. Later changes do not affect the capture. */
  ElementChunks capture() {
    return new ElementChunks.Leaves(leaves, ScoredRecords::emit);
  }

  /** Checks the invariants; for tests. */
  void validate() {
    leaves.validate();
    long lastKey = Long.MIN_VALUE;
    byte[] lastMember = {};
    boolean first = true;
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      Leaf leaf = leaves.leaf(position);
      LeafSequence.check(
          leaves.key(position) == keyOf(leaf), "leaf key does not match its first record");
      int count = 0;
      int at = leaf.start;
      for (; at < leaf.end; at = next(leaf.array, at)) {
        LeafSequence.check(
            first || compare(leaf.array, at, lastKey, lastMember) > 0,
            "records are not in ascending order");
        first = false;
        lastKey = key(scoreAt(leaf.array, at));
        lastMember = PackedElement.bytes(leaf.array, at + SCORE_BYTES);
        count++;
      }
      LeafSequence.check(at == leaf.end, "record extends past the end of its leaf");
      LeafSequence.check(count == leaf.count, "leaf record count mismatch");
    }
  }
}
