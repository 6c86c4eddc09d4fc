package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Redis sorted set: distinct members with scores, ordered by (score, member).
 *
 * <pre>
 *   small   one leaf:   member score member score …       in order                    listpack
 *   large   {@link HashedRecords}: member → score, by keyed hash: ZSCORE, ZSCAN
 *           {@link ScoredRecords}: (score, member), in order: ranks and ranges        skiplist
 * </pre>
 *
 * <p>Like Redis, the large encoding stores each member in two structures. Both are packed, so a
 * 16-byte member costs about 60 bytes in total, half as much as in Redis's table and skip list.
 *
 * <p>All ranges are rank ranges. A score or member bound is first converted, in logarithmic time,
 * to the number of members before it ({@link #membersBelow}, {@link #membersBefore}); counts,
 * offsets and limits are then plain arithmetic.
 *
 * <p>A score is any double except NaN. −0 sorts as 0, and the small encoding stores it as 0.
 */
public final class SortedSetValue implements Value {
  private static final int OBJECT_BYTES = 24;

  private static final byte[] EMPTY_MEMBER = {};

  private final SipHash hash;
  private @Nullable Leaf small;
  private @Nullable HashedRecords scores;
  private @Nullable ScoredRecords order;

  private SortedSetValue(
      SipHash hash,
      @Nullable Leaf small,
      @Nullable HashedRecords scores,
      @Nullable ScoredRecords order) {
    this.hash = hash;
    this.small = small;
    this.scores = scores;
    this.order = order;
  }

  /** Creates an empty sorted set. The hash function is used once it becomes large. */
  public static SortedSetValue empty(SipHash hash, boolean large) {
    return large
        ? new SortedSetValue(
            hash, null, new HashedRecords(hash, HashedRecords.ELEMENT), new ScoredRecords())
        : new SortedSetValue(hash, Leaf.empty(), null, null);
  }

  /** Creates an empty sorted set in the encoding that suits the expected size and first member. */
  public static SortedSetValue sizedFor(
      SipHash hash, long expected, int firstBytes, EncodingLimits limits) {
    return empty(
        hash,
        expected > limits.zsetMaxListpackEntries() || firstBytes > limits.zsetMaxListpackValue());
  }

  /**
   * Creates a small sorted set from alternating members and scores. Returns null unless they are
   * certainly valid and in order.
   */
  public static @Nullable SortedSetValue ofPacked(SipHash hash, PackedElements pairs) {
    Leaf leaf = PackedScores.leafOf(pairs);
    return leaf == null ? null : new SortedSetValue(hash, leaf, null, null);
  }

  static SortedSetValue ofLeaf(SipHash hash, Leaf leaf) {
    return new SortedSetValue(hash, leaf, null, null);
  }

  @Nullable PackedValue packed() {
    return PackedValue.ofLeaf(PackedValue.Format.SORTED_SET, small);
  }

  /** Receives a member and its score. The bytes may be retained and are never modified. */
  @FunctionalInterface
  public interface Visitor {
    /** Receives a member and its score. */
    void visit(byte[] member, double score);
  }

  /** The number of members. */
  public long size() {
    return small != null ? small.count : order().size();
  }

  /** Whether it uses the large encoding. */
  public boolean isLarge() {
    return small == null;
  }

  HashedRecords scores() {
    if (scores == null) {
      throw new AssertionError("sorted set is neither small nor large");
    }
    return scores;
  }

  ScoredRecords order() {
    if (order == null) {
      throw new AssertionError("sorted set is neither small nor large");
    }
    return order;
  }

  // ---------------------------------------------------------------- reading

  /** The score of a member, or NaN if it is absent. */
  public double score(byte[] member) {
    if (small != null) {
      int at = find(small, PackedElement.of(member));
      return at < 0 ? Double.NaN : PackedElement.score(small.array, scoreAt(small, at));
    }
    double[] score = {Double.NaN};
    scores().visit(member, (array, at, value) -> score[0] = PackedElement.score(array, value));
    return score[0];
  }

  /** The rank of a member, 0 for the lowest, or −1 if it is absent. */
  public long rank(byte[] member) {
    double score = score(member);
    return Double.isNaN(score) ? -1 : rank(ScoredRecords.key(score), member);
  }

  /** Counts the members with a score less than this one, or also equal to it if inclusive. */
  public long membersBelow(double score, boolean inclusive) {
    long key = ScoredRecords.key(score);
    return rank(inclusive ? key + 1 : key, EMPTY_MEMBER);
  }

  /**
   * Counts the members before the first one that is at least this byte string, or greater than it
   * if inclusive. Intended for sets in which all scores are equal, but matches Redis whenever the
   * members ascend with their scores.
   */
  public long membersBefore(byte[] member, boolean inclusive) {
    if (isEmpty()) {
      return 0;
    }
    if (small != null) {
      long before = 0;
      for (int at = small.start; at < small.end; at = next(small, at)) {
        int order = PackedElement.compare(small.array, at, member);
        if (order > 0 || (order == 0 && !inclusive)) {
          break;
        }
        before++;
      }
      return before;
    }
    double lowest = scoreAt(0);
    if (lowest != scoreAt(size() - 1)) {
      return membersBeforeOfManyScores(member, inclusive);
    }
    long rank = rank(ScoredRecords.key(lowest), member);
    return inclusive && score(member) == lowest ? rank + 1 : rank;
  }

  private double scoreAt(long rank) {
    double[] found = new double[1];
    order().ascend(rank, 1, (score, array, member) -> found[0] = score);
    return found[0];
  }

  /** Binary search over the ranks. If the members do not ascend, it finds an arbitrary boundary. */
  private long membersBeforeOfManyScores(byte[] bound, boolean inclusive) {
    long from = 0;
    long to = size();
    while (from < to) {
      long middle = (from + to) >>> 1;
      int[] sign = new int[1];
      order()
          .ascend(
              middle, 1, (score, array, at) -> sign[0] = PackedElement.compare(array, at, bound));
      if (sign[0] < 0 || (sign[0] == 0 && inclusive)) {
        from = middle + 1;
      } else {
        to = middle;
      }
    }
    return from;
  }

  private long rank(long key, byte[] member) {
    if (small == null) {
      return order().rank(key, member);
    }
    long rank = 0;
    for (int at = small.start; at < small.end && isBefore(small, at, key, member); ) {
      rank++;
      at = next(small, at);
    }
    return rank;
  }

  /** The packed size of {@code count} members starting at a rank, without copying them. */
  public long memberBytes(long from, long count) {
    long[] bytes = {0};
    if (small == null) {
      order()
          .ascend(from, count, (score, array, at) -> bytes[0] += PackedElement.length(array, at));
      return bytes[0];
    }
    int at = small.start;
    for (long rank = 0; rank < from + count; rank++) {
      bytes[0] += rank < from ? 0 : PackedElement.length(small.array, at);
      at = next(small, at);
    }
    return bytes[0];
  }

  /** Visits all members in order. */
  public void forEach(Visitor visitor) {
    visitRange(0, size(), false, visitor);
  }

  /** Visits {@code count} members from a rank, ascending or descending. The members must exist. */
  public void visitRange(long from, long count, boolean descending, Visitor visitor) {
    if (small == null) {
      ScoredRecords.Visitor unpacking =
          (score, array, member) -> visitor.visit(PackedElement.bytes(array, member), score);
      if (descending) {
        order().descend(from, count, unpacking);
      } else {
        order().ascend(from, count, unpacking);
      }
      return;
    }
    int[] offsets = new int[small.count];
    int at = small.start;
    for (int i = 0; i < offsets.length; i++) {
      offsets[i] = at;
      at = next(small, at);
    }
    for (long i = 0; i < count; i++) {
      int offset = offsets[(int) (descending ? from - i : from + i)];
      visitor.visit(
          PackedElement.bytes(small.array, offset),
          PackedElement.score(small.array, scoreAt(small, offset)));
    }
  }

  /**
   * Continues a scan like {@link HashValue#scan}. A small sorted set is visited whole.
   *
   * @return the next cursor, or 0 at the end
   */
  public long scan(long cursor, long count, Visitor visitor) {
    if (small != null) {
      forEach(visitor);
      return 0;
    }
    return scores()
        .scan(
            cursor,
            count,
            (array, member, score) ->
                visitor.visit(
                    PackedElement.bytes(array, member), PackedElement.score(array, score)));
  }

  // ---------------------------------------------------------------- writing

  /** Converts to the large encoding up front if one command adds more members than the limit. */
  public void prepareAdd(int members, EncodingLimits limits) {
    if (members > limits.zsetMaxListpackEntries()) {
      convertToLarge();
    }
  }

  /** Sets a member's score, which must not be NaN. Returns whether the member is new. */
  public boolean put(byte[] member, double score, EncodingLimits limits) {
    double old = score(member);
    boolean isNew = Double.isNaN(old);
    if (small != null
        && isNew
        && (small.count >= limits.zsetMaxListpackEntries()
            || member.length > limits.zsetMaxListpackValue())) {
      convertToLarge();
    }
    if (isNew) {
      add(member, score);
    } else if (old != score) {
      if (small == null) {
        scores().put(member, PackedElement.ofScore(score));
        order().remove(old, member);
        order().add(score, member);
      } else {
        remove(member, old);
        add(member, score);
      }
    }
    return isNew;
  }

  /** Adds a member to a large sorted set unless it exists. Returns whether it is new. */
  public boolean putIfAbsent(byte[] member, double score) {
    boolean isNew = scores().putIfAbsent(member, PackedElement.ofScore(score));
    if (isNew) {
      order().add(score, member);
    }
    return isNew;
  }

  /**
   * Adds or updates a member of a large sorted set with exactly this score, including the sign of
   * zero.
   */
  public void putExactly(byte[] member, double score) {
    double old = score(member);
    if (!Double.isNaN(old)) {
      if (Double.doubleToRawLongBits(old) == Double.doubleToRawLongBits(score)) {
        return;
      }
      order().remove(old, member);
    }
    scores().put(member, PackedElement.ofScore(score));
    order().add(score, member);
  }

  /** Converts to the compact encoding if the contents fit its limits. */
  public void compactIfFits(EncodingLimits limits) {
    if (small != null || size() > limits.zsetMaxListpackEntries()) {
      return;
    }
    int[] longest = {0};
    forEach((member, score) -> longest[0] = Math.max(longest[0], member.length));
    if (longest[0] <= limits.zsetMaxListpackValue()) {
      SortedSetValue compact = empty(hash, false);
      forEach(compact::add);
      small = compact.small;
      scores = null;
      order = null;
    }
  }

  private void add(byte[] member, double score) {
    if (small == null) {
      scores().put(member, PackedElement.ofScore(score));
      order().add(score, member);
      return;
    }
    long key = ScoredRecords.key(score);
    int at = small.start;
    while (at < small.end && isBefore(small, at, key, member)) {
      at = next(small, at);
    }
    byte[] packed = PackedElement.of(member);
    byte[] packedScore = PackedElement.ofScore(score + 0.0); // −0 becomes 0, as in Redis's listpack
    int gap = small.gap(at, 0, packed.length + packedScore.length);
    System.arraycopy(packed, 0, small.array, gap, packed.length);
    System.arraycopy(packedScore, 0, small.array, gap + packed.length, packedScore.length);
    small.count++;
  }

  /** Removes a member. Returns whether it existed. */
  public boolean remove(byte[] member) {
    double score = score(member);
    if (Double.isNaN(score)) {
      return false;
    }
    remove(member, score);
    return true;
  }

  private void remove(byte[] member, double score) {
    if (small == null) {
      scores().remove(member);
      order().remove(score, member);
    } else {
      int at = find(small, PackedElement.of(member));
      small.remove(at, next(small, at) - at);
    }
  }

  /** Removes {@code count} members starting at a rank. The members must exist. */
  public void removeRange(long from, long count) {
    if (count <= 0) {
      return;
    }
    if (small != null) {
      int at = small.start;
      for (long i = 0; i < from; i++) {
        at = next(small, at);
      }
      int end = at;
      for (long i = 0; i < count; i++) {
        end = next(small, end);
      }
      small.gap(at, end - at, 0);
      small.count -= (int) count;
    } else if (count == size()) {
      scores = new HashedRecords(hash, HashedRecords.ELEMENT);
      order = new ScoredRecords();
    } else {
      HashedRecords byMember = scores();
      order()
          .ascend(
              from,
              count,
              (score, array, member) -> byMember.remove(PackedElement.bytes(array, member)));
      order().removeRange(from, count);
    }
  }

  /** Adds a member from a snapshot, in snapshot order, ignoring the encoding limits. */
  public void restore(byte[] member, double score) {
    add(member, score);
  }

  private void convertToLarge() {
    if (small != null) {
      SortedSetValue enlarged = empty(hash, true);
      forEach(enlarged::add);
      scores = enlarged.scores;
      order = enlarged.order;
      small = null;
    }
  }

  // ---------------------------------------------------------------- small encoding

  private static int find(Leaf leaf, byte[] packed) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf, at)) {
      if (PackedElement.is(leaf.array, at, packed)) {
        return at;
      }
    }
    return -1;
  }

  private static boolean isBefore(Leaf leaf, int at, long key, byte[] member) {
    long entryKey = ScoredRecords.key(PackedElement.score(leaf.array, scoreAt(leaf, at)));
    return entryKey < key || (entryKey == key && PackedElement.compare(leaf.array, at, member) < 0);
  }

  private static int scoreAt(Leaf leaf, int at) {
    return at + PackedElement.length(leaf.array, at);
  }

  private static int next(Leaf leaf, int at) {
    int scoreAt = scoreAt(leaf, at);
    return scoreAt + PackedElement.length(leaf.array, scoreAt);
  }

  // ---------------------------------------------------------------- Value methods

  @Override
  public ElementChunks capture() {
    return small != null
        ? ElementChunks.Leaves.of(small.copy(null), SortedSetValue::emit)
        : order().capture();
  }

  @Override
  public void emit(ElementVisitor visitor) {
    if (small != null) {
      emit(small, visitor);
    } else {
      order().emit(visitor);
    }
  }

  private static void emit(Leaf leaf, ElementVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf, at)) {
      PackedElement.emit(leaf.array, at, visitor);
      visitor.score(PackedElement.score(leaf.array, scoreAt(leaf, at)));
    }
  }

  @Override
  public long footprint() {
    return small != null ? small.footprint() : order().footprint() + scores().footprint();
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    if (small != null) {
      small.tallyHeap(tally);
    } else {
      order().tallyHeap(tally);
      scores().tallyHeap(tally);
    }
  }

  @Override
  public long bytesUpTo(long limit) {
    return small != null ? small.length() : order().bytesUpTo(limit);
  }

  @Override
  public DataType<SortedSetValue> type() {
    return DataType.SORTED_SET;
  }

  @Override
  public boolean isEmpty() {
    return size() == 0;
  }

  @Override
  public SortedSetValue copy() {
    return new SortedSetValue(
        hash,
        small != null ? small.copy(null) : null,
        scores != null ? scores.copy() : null,
        order != null ? order.copy() : null);
  }

  @Override
  public void reportCopies(@Nullable LongConsumer listener) {
    if (scores != null) {
      scores.reportCopies(listener);
    }
    if (order != null) {
      order.reportCopies(listener);
    }
  }

  @Override
  public String encoding() {
    return small != null ? "listpack" : "skiplist";
  }

  @Override
  public long weight() {
    return size();
  }

  /** Checks the invariants; for tests. */
  void validate() {
    if (small == null) {
      scores().validate();
      order().validate();
      LeafSequence.check(
          scores().size() == order().size(), "hash index and score index differ in size");
    }
    forEach((member, score) ->
        LeafSequence.check(
            Double.doubleToRawLongBits(score(member)) == Double.doubleToRawLongBits(score),
            "member's score differs between the two indexes"));
  }
}
