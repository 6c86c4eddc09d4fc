package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Redis set: distinct members.
 *
 * <pre>
 *   integers   {@link IntSet}, ascending                                     intset
 *   small      one leaf of packed members, in insertion order                listpack
 *   large      {@link HashedRecords} without payload, ordered by keyed hash  hashtable
 * </pre>
 *
 * <p>The first member determines the initial encoding. A set becomes small when a non-integer is
 * added, and large when it exceeds Redis's limits. It never converts back automatically, but an
 * SPOP of most of a large set rebuilds it. Each order depends only on the members, or on the
 * operations and is preserved in snapshots, so SPOP can pick a rank and every replica pops the same
 * member.
 */
public final class SetValue implements Value {
  private static final int OBJECT_BYTES = 24;

  /** The encoding of a set. */
  public enum Form {
    /** Ascending integers. */
    INTEGERS,
    /** Packed, in insertion order. */
    SMALL,
    /** Ordered by keyed hash. */
    LARGE
  }

  private static final byte[] NO_PAYLOAD = {};

  /** Redis's limit on an intset's size, regardless of the setting. */
  private static final int MAX_INTEGERS = 1 << 28;

  /** Bounds the effect of an untrusted count. A small set is no larger by default. */
  private static final int MAX_RESERVED_BYTES = 8 << 10;

  private final SipHash hash;
  private @Nullable IntSet integers;
  private @Nullable Leaf small;
  private @Nullable HashedRecords large;

  private SetValue(
      SipHash hash,
      @Nullable IntSet integers,
      @Nullable Leaf small,
      @Nullable HashedRecords large) {
    this.hash = hash;
    this.integers = integers;
    this.small = small;
    this.large = large;
  }

  /** Creates an empty set in the given encoding. */
  public static SetValue empty(SipHash hash, Form form) {
    return new SetValue(
        hash,
        form == Form.INTEGERS ? new IntSet() : null,
        form == Form.SMALL ? Leaf.empty() : null,
        form == Form.LARGE ? new HashedRecords(hash, 0) : null);
  }

  /** Creates an empty set in the encoding that suits the first member and the expected size. */
  public static SetValue sizedFor(SipHash hash, byte[] first, int expected, EncodingLimits limits) {
    if (Integers.isStrict(first) && expected <= limits.setMaxIntsetEntries()) {
      return empty(hash, Form.INTEGERS);
    }
    return empty(hash, expected <= limits.setMaxListpackEntries() ? Form.SMALL : Form.LARGE);
  }

  /**
   * Creates a set that takes over an array of ascending little-endian integers of 2, 4 or 8 bytes.
   */
  public static SetValue ofIntegers(SipHash hash, byte[] array, int width, EncodingLimits limits) {
    IntSet integers = IntSet.of(array, width);
    SetValue set = new SetValue(hash, integers, null, null);
    if (integers.size() > Math.max(0, Math.min(limits.setMaxIntsetEntries(), MAX_INTEGERS))) {
      set.convertToLarge();
    }
    return set;
  }

  /** Creates a set of {@link Form#INTEGERS} from ascending ones, regardless of the limits. */
  public static SetValue ofIntegers(SipHash hash, long[] integers) {
    return new SetValue(hash, IntSet.of(integers), null, null);
  }

  static SetValue ofIntegerLeaf(SipHash hash, Leaf leaf) {
    return new SetValue(hash, IntSet.ofLeaf(leaf), null, null);
  }

  static SetValue ofLeaf(SipHash hash, Leaf leaf) {
    return new SetValue(hash, null, leaf, null);
  }

  @Nullable PackedValue packed() {
    return integers != null ? integers.packed() : PackedValue.ofLeaf(PackedValue.Format.SET, small);
  }

  /** Writes a non-empty set of {@link Form#INTEGERS} little-endian, at the least possible width. */
  public void writeIntegers(ByteSink sink) {
    Objects.requireNonNull(integers).writeTo(sink);
  }

  /** The current encoding. */
  public Form form() {
    return integers != null ? Form.INTEGERS : small != null ? Form.SMALL : Form.LARGE;
  }

  /** The number of members. */
  public long size() {
    return integers != null ? integers.size() : small != null ? small.count : large().size();
  }

  HashedRecords large() {
    if (large == null) {
      throw new AssertionError("set has no encoding");
    }
    return large;
  }

  // ---------------------------------------------------------------- reading

  /** Whether the member exists. */
  public boolean contains(byte[] member) {
    if (integers != null) {
      return Integers.isStrict(member) && integers.contains(Integers.parseStrict(member));
    }
    return small != null ? find(small, PackedElement.of(member)) >= 0 : large().contains(member);
  }

  /** Visits all members in order. */
  public void forEach(Consumer<byte[]> visitor) {
    if (integers != null) {
      integers.forEach(value -> visitor.accept(Integers.format(value)));
    } else if (small != null) {
      forEach(small, visitor);
    } else {
      large().forEach(unpacking(visitor));
    }
  }

  /** Visits {@code count} members in order, starting at a rank. The members must exist. */
  public void forEach(long from, long count, Consumer<byte[]> visitor) {
    if (large != null) {
      large.visitRanks(from, count, unpacking(visitor));
      return;
    }
    long[] rank = {0};
    forEach(member -> {
      if (rank[0] >= from && rank[0] < from + count) {
        visitor.accept(member);
      }
      rank[0]++;
    });
  }

  private static HashedRecords.Visitor unpacking(Consumer<byte[]> visitor) {
    return (array, member, payload) -> visitor.accept(PackedElement.bytes(array, member));
  }

  private static void forEach(Leaf leaf, Consumer<byte[]> visitor) {
    for (int at = leaf.start; at < leaf.end; at += PackedElement.length(leaf.array, at)) {
      visitor.accept(PackedElement.bytes(leaf.array, at));
    }
  }

  /** The member of this rank, 0 to {@link #size} − 1. */
  public byte[] at(long rank) {
    if (integers != null) {
      return Integers.format(integers.at((int) rank));
    }
    if (small != null) {
      int at = small.start;
      for (long remaining = rank; remaining > 0; remaining--) {
        at += PackedElement.length(small.array, at);
      }
      return PackedElement.bytes(small.array, at);
    }
    byte[][] found = new byte[1][];
    large().visitRank(rank, unpacking(member -> found[0] = member));
    return found[0];
  }

  /**
   * Continues a scan like {@link HashValue#scan}. A set that is not large is visited whole.
   *
   * @return the next cursor, or 0 at the end
   */
  public long scan(long cursor, long count, Consumer<byte[]> visitor) {
    if (form() != Form.LARGE) {
      forEach(visitor);
      return 0;
    }
    return large().scan(cursor, count, unpacking(visitor));
  }

  // ---------------------------------------------------------------- writing

  /** Converts to the large encoding up front if one command adds more members than the limit. */
  public void prepareAdd(int members, EncodingLimits limits) {
    if ((integers != null && members > limits.setMaxIntsetEntries())
        || (small != null && members > limits.setMaxListpackEntries())) {
      convertToLarge();
    }
  }

  /**
   * Makes room for this many members like the only one so far. Call {@link #trim} after the last.
   */
  public void reserve(long members) {
    if (small != null && small.count == 1) {
      small.reserve((int) Math.min(MAX_RESERVED_BYTES, (double) members * small.length()));
    }
  }

  /** Releases unused room. */
  public void trim() {
    if (small != null) {
      small.trim();
    }
  }

  /** Adds a member. Returns whether it is new. */
  public boolean add(byte[] member, EncodingLimits limits) {
    if (integers != null) {
      return addTo(integers, member, limits);
    }
    if (small != null) {
      byte[] packed = PackedElement.of(member);
      if (find(small, packed) >= 0) {
        return false;
      }
      if (small.count < limits.setMaxListpackEntries()
          && member.length <= limits.setMaxListpackValue()) {
        small.insert(small.end, packed);
        return true;
      }
      convertToLarge();
    }
    return large().putIfAbsent(member, NO_PAYLOAD);
  }

  private boolean addTo(IntSet set, byte[] member, EncodingLimits limits) {
    if (Integers.isStrict(member)) {
      boolean added = set.add(Integers.parseStrict(member));
      if (added && set.size() > Math.min(limits.setMaxIntsetEntries(), MAX_INTEGERS)) {
        convertToLarge();
      }
      return added;
    }
    if (set.size() < limits.setMaxListpackEntries()
        && member.length <= limits.setMaxListpackValue()
        && longest(set) <= limits.setMaxListpackValue()) {
      Leaf leaf = Leaf.empty();
      set.forEach(value -> leaf.insert(leaf.end, PackedElement.of(Integers.format(value))));
      leaf.insert(leaf.end, PackedElement.of(member));
      small = leaf;
      integers = null;
      return true;
    }
    convertToLarge();
    return large().put(member, NO_PAYLOAD);
  }

  /** Text length of the longest integer, including the sign. It is the first or the last. */
  private static int longest(IntSet set) {
    return set.size() == 0
        ? 0
        : Math.max(
            Integers.format(set.at(0)).length, Integers.format(set.at(set.size() - 1)).length);
  }

  /** Removes a member. Returns whether it existed. */
  public boolean remove(byte[] member) {
    if (integers != null) {
      return Integers.isStrict(member) && integers.remove(Integers.parseStrict(member));
    }
    if (small == null) {
      return large().remove(member);
    }
    byte[] packed = PackedElement.of(member);
    int at = find(small, packed);
    if (at >= 0) {
      small.remove(at, packed.length);
    }
    return at >= 0;
  }

  /** Converts to an intset if the size allows it. All members must be integers. */
  public void maybeConvertToIntset(EncodingLimits limits) {
    if (integers == null && size() <= Math.min(limits.setMaxIntsetEntries(), MAX_INTEGERS)) {
      IntSet set = new IntSet();
      forEach(member -> set.add(Integers.parseStrict(member)));
      integers = set;
      small = null;
      large = null;
    }
  }

  /** Adds a member from a snapshot, in snapshot order, ignoring the encoding limits. */
  public void restore(byte[] member) {
    if (integers != null) {
      integers.add(Integers.parseStrict(member));
    } else if (small != null) {
      small.insert(small.end, PackedElement.of(member));
    } else {
      large().put(member, NO_PAYLOAD);
    }
  }

  private void convertToLarge() {
    HashedRecords records = new HashedRecords(hash, 0);
    forEach(member -> records.put(member, NO_PAYLOAD));
    large = records;
    integers = null;
    small = null;
  }

  private static int find(Leaf leaf, byte[] packed) {
    for (int at = leaf.start; at < leaf.end; at += PackedElement.length(leaf.array, at)) {
      if (PackedElement.is(leaf.array, at, packed)) {
        return at;
      }
    }
    return -1;
  }

  // ---------------------------------------------------------------- Value methods

  @Override
  public ElementChunks capture() {
    if (integers != null) {
      return integers.capture();
    }
    return small != null
        ? ElementChunks.Leaves.of(small.copy(null), SetValue::emit)
        : large().capture();
  }

  @Override
  public void emit(ElementVisitor visitor) {
    if (integers != null) {
      integers.emit(visitor);
    } else if (small != null) {
      emit(small, visitor);
    } else {
      large().emit(visitor);
    }
  }

  private static void emit(Leaf leaf, ElementVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; at += PackedElement.length(leaf.array, at)) {
      PackedElement.emit(leaf.array, at, visitor);
    }
  }

  @Override
  public long footprint() {
    if (integers != null) {
      return Leaf.OVERHEAD_BYTES + integers.bytes();
    }
    return small != null ? small.footprint() : large().footprint();
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    if (integers != null) {
      integers.tallyHeap(tally);
    } else if (small != null) {
      small.tallyHeap(tally);
    } else {
      large().tallyHeap(tally);
    }
  }

  @Override
  public long bytesUpTo(long limit) {
    if (integers != null) {
      return integers.bytes();
    }
    return small != null ? small.length() : large().bytesUpTo(limit);
  }

  @Override
  public DataType<SetValue> type() {
    return DataType.SET;
  }

  @Override
  public boolean isEmpty() {
    return size() == 0;
  }

  @Override
  public SetValue copy() {
    return new SetValue(
        hash,
        integers != null ? integers.copy() : null,
        small != null ? small.copy(null) : null,
        large != null ? large.copy() : null);
  }

  @Override
  public void reportCopies(@Nullable LongConsumer listener) {
    if (large != null) {
      large.reportCopies(listener);
    }
  }

  @Override
  public String encoding() {
    return switch (form()) {
      case INTEGERS -> "intset";
      case SMALL -> "listpack";
      case LARGE -> "hashtable";
    };
  }

  @Override
  public long weight() {
    return size();
  }

  /** Checks the invariants; for tests. */
  void validate() {
    LeafSequence.check(
        (integers != null ? 1 : 0) + (small != null ? 1 : 0) + (large != null ? 1 : 0) == 1,
        "set must have exactly one encoding");
    if (integers != null) {
      integers.validate();
    } else if (small == null) {
      large().validate();
    }
  }
}
