package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Redis list: elements in push order, with fast access at both ends.
 *
 * <pre>
 *   small   one leaf                                   listpack
 *   large   a {@link LeafSequence}: leaves of up to 8 KB       quicklist
 * </pre>
 *
 * <p>Elements are packed in leaves, each followed by its length so that a leaf can be traversed
 * from either end ({@link PackedList}). The ends grow and shrink in place. An index is found
 * through the counts in the branches, then from the nearer end of its leaf. A leaf that outgrows
 * its limit in the middle of the list splits, and a small one merges with its neighbor. A long
 * element gets its own leaf.
 *
 * <p>Leaf boundaries are not observable and are not preserved in snapshots. The conversion from
 * large back to small therefore checks the size of the whole list, whereas Redis checks that of its
 * only node. A long list reduced to a few short nodes reports {@code listpack} here and {@code
 * quicklist} in Redis.
 */
public final class ListValue implements Value {
  private static final int OBJECT_BYTES = 16;

  /** Redis's default node size. An insert in the middle moves at most half of it. */
  private static final int LEAF_BYTES = 8192;

  /** Redis's listpack overhead: the header and the end marker. */
  private static final int LISTPACK_FRAME = 7;

  /** Redis's limit on a node's bytes when {@code list-max-listpack-size} counts elements. */
  private static final int SAFE_BYTES = 8192;

  /** Bytes of a node for {@code list-max-listpack-size} −1 to −5. */
  private static final int[] NODE_BYTES = {4096, 8192, 16384, 32768, 65536};

  private @Nullable Leaf small;
  private @Nullable LeafSequence large;

  private ListValue(@Nullable Leaf small, @Nullable LeafSequence large) {
    this.small = small;
    this.large = large;
  }

  /** Creates an empty list. */
  public static ListValue empty() {
    return new ListValue(Leaf.empty(), null);
  }

  /** Creates an empty list, small or large, to be filled by {@link #restore}. */
  public static ListValue restoring(boolean large) {
    return large ? new ListValue(null, new LeafSequence()) : empty();
  }

  /** Creates a small list, regardless of the encoding limits. */
  public static ListValue ofPacked(PackedElements elements) {
    return new ListValue(PackedList.leafOf(elements), null);
  }

  static ListValue ofLeaf(Leaf leaf) {
    return new ListValue(leaf, null);
  }

  @Nullable PackedValue packed() {
    return PackedValue.ofLeaf(PackedValue.Format.LIST, small);
  }

  /** The number of elements. */
  public long size() {
    return small != null ? small.count : large().records();
  }

  /** Whether it uses the large encoding. */
  public boolean isLarge() {
    return small == null;
  }

  LeafSequence large() {
    if (large == null) {
      throw new AssertionError("list is neither small nor large");
    }
    return large;
  }

  // ---------------------------------------------------------------- reading

  /** The element at an index from 0 to {@link #size} − 1. */
  public byte[] get(long index) {
    Leaf leaf = small;
    int inLeaf = (int) index;
    if (leaf == null) {
      long located = large().locate(index);
      leaf = large().leaf((int) (located >>> 32));
      inLeaf = (int) located;
    }
    return PackedElement.bytes(leaf.array, PackedList.seek(leaf, inLeaf));
  }

  /** Visits {@code count} elements in order, starting at an index. The elements must exist. */
  public void forEach(long from, long count, Consumer<byte[]> visitor) {
    if (count <= 0) {
      return;
    }
    if (small != null) {
      forEach(small, (int) from, count, visitor);
      return;
    }
    LeafSequence leaves = large();
    long located = leaves.locate(from);
    int position = (int) (located >>> 32);
    int inLeaf = (int) located;
    long left = count;
    while (left > 0) {
      left -= forEach(leaves.leaf(position), inLeaf, left, visitor);
      inLeaf = 0;
      position = leaves.next(position);
    }
  }

  /** Visits all elements in order. */
  public void forEach(Consumer<byte[]> visitor) {
    forEach(0, size(), visitor);
  }

  private static long forEach(Leaf leaf, int from, long max, Consumer<byte[]> visitor) {
    long count = Math.min(max, leaf.count - from);
    int at = PackedList.seek(leaf, from);
    for (long i = 0; i < count; i++) {
      visitor.accept(PackedElement.bytes(leaf.array, at));
      at = PackedList.next(leaf.array, at);
    }
    return count;
  }

  /**
   * Passes the indexes of matching elements to the visitor until it returns false. Searches from
   * the head or the tail and compares at most {@code max} elements.
   *
   * @return the number of elements compared
   */
  public long find(byte[] element, boolean fromTail, long max, LongPredicate visitor) {
    byte[] packed = PackedElement.of(element);
    long seen = 0;
    long size = size();
    int position = small != null ? 0 : fromTail ? large().last() : large().first();
    while (seen < Math.min(max, size)) {
      Leaf leaf = small != null ? small : large().leaf(position);
      int at = fromTail ? leaf.end : leaf.start;
      for (int i = 0; i < leaf.count && seen < max; i++, seen++) {
        if (fromTail) {
          at = PackedList.previous(leaf.array, at);
        }
        if (PackedElement.is(leaf.array, at, packed)
            && !visitor.test(fromTail ? size - 1 - seen : seen)) {
          return seen + 1;
        }
        if (!fromTail) {
          at = PackedList.next(leaf.array, at);
        }
      }
      if (small == null) {
        position = fromTail ? large().previous(position) : large().next(position);
      }
    }
    return seen;
  }

  /** The packed bytes of {@code count} elements starting at an index. The elements must exist. */
  public long bytes(long from, long count) {
    if (count <= 0) {
      return 0;
    }
    if (small != null) {
      return (long) PackedList.seek(small, (int) (from + count))
          - PackedList.seek(small, (int) from);
    }
    LeafSequence leaves = large();
    long located = leaves.locate(from);
    int first = (int) located;
    long bytes = 0;
    long left = count;
    for (int position = (int) (located >>> 32); left > 0; position = leaves.next(position)) {
      Leaf leaf = leaves.leaf(position);
      int here = (int) Math.min(left, leaf.count - first);
      bytes += PackedList.seek(leaf, first + here) - PackedList.seek(leaf, first);
      left -= here;
      first = 0;
    }
    return bytes;
  }

  /** Estimates the elements skipped to reach an index, independent of the leaf layout. */
  public long seekLength(long index) {
    long size = size();
    long distance = Math.max(0, Math.min(index, size - 1 - index));
    return small != null
        ? distance
        : Math.min(distance, size * (LEAF_BYTES / 4) / large().footprint());
  }

  // ---------------------------------------------------------------- writing: ends

  /**
   * Converts to the large encoding if the elements about to be pushed, {@code bytes} in total,
   * would exceed the compact limit.
   */
  public void prepareAdd(int elements, long bytes, EncodingLimits limits) {
    if (small != null
        && exceeds(
            limits.listMaxListpackSize(),
            small.length() + LISTPACK_FRAME + bytes,
            (long) small.count + elements)) {
      LeafSequence leaves = new LeafSequence();
      if (small.count > 0) {
        leaves.insertAfter(LeafSequence.NONE, small, 0);
      }
      large = leaves;
      small = null;
      if (!leaves.isEmpty()) {
        maybeSplit(leaves, 0);
      }
    }
  }

  private static boolean exceeds(int setting, long bytes, long count) {
    return setting < 0
        ? bytes > nodeBytes(setting)
        : bytes > SAFE_BYTES || count > Math.max(1, setting);
  }

  private static int nodeBytes(int setting) {
    return NODE_BYTES[Math.min(-setting, NODE_BYTES.length) - 1];
  }

  /** Adds an element at the head. The caller must have called {@link #prepareAdd}. */
  public void pushLeft(byte[] element) {
    byte[] entry = PackedList.entry(element);
    if (small != null) {
      small.insert(small.start, entry);
      return;
    }
    LeafSequence leaves = large();
    int first = leaves.first();
    if (first == LeafSequence.NONE || leaves.leaf(first).length() + entry.length > LEAF_BYTES) {
      trimLeaf(leaves, first);
      leaves.insertAfter(LeafSequence.NONE, Leaf.of(entry), 0);
    } else {
      Leaf leaf = leaves.writable(first);
      leaf.insert(leaf.start, entry);
      leaves.changed(first, 0);
    }
  }

  /** Adds an element at the tail. The caller must have called {@link #prepareAdd}. */
  public void pushRight(byte[] element) {
    byte[] entry = PackedList.entry(element);
    if (small != null) {
      small.insert(small.end, entry);
      return;
    }
    LeafSequence leaves = large();
    int last = leaves.last();
    if (last == LeafSequence.NONE || leaves.leaf(last).length() + entry.length > LEAF_BYTES) {
      trimLeaf(leaves, last);
      leaves.insertAfter(last, Leaf.of(entry), 0);
    } else {
      Leaf leaf = leaves.writable(last);
      leaf.insert(leaf.end, entry);
      leaves.changed(last, 0);
    }
  }

  /** Releases the free space of a full end leaf, which is unlikely to grow again. */
  private static void trimLeaf(LeafSequence leaves, int position) {
    if (position != LeafSequence.NONE) {
      leaves.trim(position);
    }
  }

  /** Pops the head element. The list must not be empty. */
  public byte[] popLeft() {
    byte[] element = get(0);
    removeLeft(1);
    return element;
  }

  /** Pops the tail element. The list must not be empty. */
  public byte[] popRight() {
    byte[] element = get(size() - 1);
    removeRight(1);
    return element;
  }

  /** Removes {@code count} elements from the head. The elements must exist. */
  public void removeLeft(long count) {
    if (small != null) {
      removeRange(small, 0, (int) count);
      return;
    }
    LeafSequence leaves = large();
    long left = count;
    while (left > 0) {
      int first = leaves.first();
      int inLeaf = leaves.leaf(first).count;
      if (inLeaf <= left) {
        leaves.remove(first);
      } else {
        removeRange(leaves.writable(first), 0, (int) left);
        leaves.changed(first, 0);
      }
      left -= inLeaf;
    }
  }

  /** Removes {@code count} elements from the tail. The elements must exist. */
  public void removeRight(long count) {
    if (small != null) {
      removeRange(small, small.count - (int) count, (int) count);
      return;
    }
    LeafSequence leaves = large();
    long left = count;
    while (left > 0) {
      int last = leaves.last();
      int inLeaf = leaves.leaf(last).count;
      if (inLeaf <= left) {
        leaves.remove(last);
      } else {
        removeRange(leaves.writable(last), inLeaf - (int) left, (int) left);
        leaves.changed(last, 0);
      }
      left -= inLeaf;
    }
  }

  private static void removeRange(Leaf leaf, int from, int count) {
    if (count > 0) {
      int at = PackedList.seek(leaf, from);
      int end = PackedList.seek(leaf, from + count);
      leaf.count -= count;
      leaf.gap(at, end - at, 0);
    }
  }

  // ---------------------------------------------------------------- writing: middle

  /** Replaces the element at an index from 0 to {@link #size} − 1. */
  public void set(long index, byte[] element) {
    byte[] entry = PackedList.entry(element);
    if (small != null) {
      replace(small, PackedList.seek(small, (int) index), entry);
      return;
    }
    LeafSequence leaves = large();
    long located = leaves.locate(index);
    int position = (int) (located >>> 32);
    Leaf leaf = leaves.writable(position);
    replace(leaf, PackedList.seek(leaf, (int) located), entry);
    leaves.resized(leaf);
    maybeSplit(leaves, position);
  }

  private static void replace(Leaf leaf, int at, byte[] entry) {
    int gap = leaf.gap(at, PackedList.next(leaf.array, at) - at, entry.length);
    System.arraycopy(entry, 0, leaf.array, gap, entry.length);
  }

  /**
   * Inserts an element before or after the first occurrence of the pivot. Returns whether the pivot
   * was found.
   */
  public boolean insertAtPivot(
      byte[] pivot, boolean before, byte[] element, EncodingLimits limits) {
    byte[] packed = PackedElement.of(pivot);
    byte[] entry = PackedList.entry(element);
    if (small != null) {
      int at = find(small, packed);
      if (at < 0) {
        return false;
      }
      prepareAdd(1, element.length, limits);
      if (small != null) {
        small.insert(before ? at : PackedList.next(small.array, at), entry);
        return true;
      }
    }
    LeafSequence leaves = large();
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      if (find(leaves.leaf(position), packed) >= 0) {
        Leaf leaf = leaves.writable(position);
        int at = find(leaf, packed);
        leaf.insert(before ? at : PackedList.next(leaf.array, at), entry);
        leaves.changed(position, 0);
        maybeSplit(leaves, position);
        return true;
      }
    }
    return false;
  }

  private static int find(Leaf leaf, byte[] packed) {
    for (int at = leaf.start; at < leaf.end; at = PackedList.next(leaf.array, at)) {
      if (PackedElement.is(leaf.array, at, packed)) {
        return at;
      }
    }
    return -1;
  }

  /** Splits an oversized leaf near its middle. */
  private static void maybeSplit(LeafSequence leaves, int position) {
    Leaf leaf = leaves.leaf(position);
    if (leaf.count == 1 || leaf.length() <= LEAF_BYTES) {
      return;
    }
    int middle = leaf.start + leaf.length() / 2;
    int at = PackedList.next(leaf.array, leaf.start);
    int before = 1;
    while (before < leaf.count - 1 && at < middle) {
      at = PackedList.next(leaf.array, at);
      before++;
    }
    Leaf left = leaves.writable(position);
    int offset = at - leaf.start;
    Leaf right = left.split(left.start + offset, left.count - before);
    leaves.changed(position, 0);
    long rank = leaves.recordsBefore(position) + left.count;
    leaves.insertAfter(position, right, 0);
    maybeSplit(leaves, (int) (leaves.locate(rank) >>> 32));
    maybeSplit(leaves, (int) (leaves.locate(rank - 1) >>> 32));
  }

  /**
   * Removes up to {@code max} occurrences of the element, from the head or the tail. Returns the
   * number removed.
   */
  public long remove(byte[] element, boolean fromTail, long max) {
    byte[] packed = PackedElement.of(element);
    if (small != null) {
      return fromTail ? removeLast(small, packed, max) : removeFirst(small, packed, max);
    }
    LeafSequence leaves = large();
    long removed = 0;
    int position = fromTail ? leaves.last() : leaves.first();
    while (position != LeafSequence.NONE && removed < max) {
      Leaf leaf = leaves.leaf(position);
      if ((fromTail ? findLast(leaf, packed) : find(leaf, packed)) >= 0) {
        leaf = leaves.writable(position);
        long left = max - removed;
        removed += fromTail ? removeLast(leaf, packed, left) : removeFirst(leaf, packed, left);
        leaves.changed(position, 0);
        if (leaf.length() < LEAF_BYTES / 4) {
          position = dropOrJoin(leaves, position, fromTail);
          continue;
        }
      }
      position = fromTail ? leaves.previous(position) : leaves.next(position);
    }
    return removed;
  }

  /**
   * Drops an empty leaf or merges a short one; returns the position of the next element to visit.
   */
  private static int dropOrJoin(LeafSequence leaves, int position, boolean fromTail) {
    int count = leaves.leaf(position).count;
    long next = leaves.recordsBefore(position) + (fromTail ? -1 : count);
    if (count == 0) {
      leaves.remove(position);
    } else {
      leaves.maybeJoin(position, LEAF_BYTES / 2, Integer.MAX_VALUE);
    }
    return next < 0 || next >= leaves.records()
        ? LeafSequence.NONE
        : (int) (leaves.locate(next) >>> 32);
  }

  private static int findLast(Leaf leaf, byte[] packed) {
    int at = leaf.end;
    while (at > leaf.start) {
      at = PackedList.previous(leaf.array, at);
      if (PackedElement.is(leaf.array, at, packed)) {
        return at;
      }
    }
    return -1;
  }

  /** Removes the first matches without scanning past the last of them. Returns their number. */
  private static int removeFirst(Leaf leaf, byte[] packed, long max) {
    byte[] array = leaf.array;
    int removed = 0;
    int at = leaf.start;
    int hole = 0; // the bytes removed so far, which end at `at`
    while (at < leaf.end && removed < max) {
      int length = PackedList.next(array, at) - at;
      if (PackedElement.is(array, at, packed)) {
        removed++;
        hole += length;
      } else if (hole > 0) {
        System.arraycopy(array, at, array, at - hole, length);
      }
      at += length;
    }
    leaf.count -= removed;
    leaf.gap(at - hole, hole, 0);
    return removed;
  }

  /** Like {@link #removeFirst}, scanning backward from the end of the leaf. */
  private static int removeLast(Leaf leaf, byte[] packed, long max) {
    byte[] array = leaf.array;
    int removed = 0;
    int at = leaf.end;
    int hole = 0; // the bytes removed so far, which begin at `at`
    while (at > leaf.start && removed < max) {
      int length = at - PackedList.previous(array, at);
      at -= length;
      if (PackedElement.is(array, at, packed)) {
        removed++;
        hole += length;
      } else if (hole > 0) {
        System.arraycopy(array, at, array, at + hole, length);
      }
    }
    leaf.count -= removed;
    leaf.gap(at, hole, 0);
    return removed;
  }

  /** Converts back to the compact encoding if the list is below half the compact limit. */
  public void compactAfterShrink(EncodingLimits limits) {
    if (small != null) {
      return;
    }
    int setting = limits.listMaxListpackSize();
    long maxBytes = setting < 0 ? nodeBytes(setting) / 2 : SAFE_BYTES;
    long maxElements = setting < 0 ? Long.MAX_VALUE : Math.max(1, setting) / 2;
    compactIfFits(maxBytes, maxElements);
  }

  /** Converts to the encoding that a newly created list of this size would have. */
  public void fit(EncodingLimits limits) {
    if (small != null) {
      prepareAdd(0, 0, limits);
    } else {
      int setting = limits.listMaxListpackSize();
      compactIfFits(
          setting < 0 ? nodeBytes(setting) : SAFE_BYTES,
          setting < 0 ? Long.MAX_VALUE : Math.max(1, setting));
    }
  }

  private void compactIfFits(long maxBytes, long maxElements) {
    LeafSequence leaves = large();
    long bytes = LISTPACK_FRAME;
    if (leaves.records() > maxElements) {
      return;
    }
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      bytes += leaves.leaf(position).length();
      if (bytes > maxBytes) {
        return;
      }
    }
    Leaf joined = Leaf.empty();
    for (int position = leaves.first();
        position != LeafSequence.NONE;
        position = leaves.next(position)) {
      joined.append(leaves.leaf(position));
    }
    small = joined;
    large = null;
  }

  /** Appends an element from a snapshot, ignoring the encoding limits. */
  public void restore(byte[] element) {
    pushRight(element);
  }

  /**
   * Like {@link #restoreAll}, but faster, for the first listpack of a list. Returns false, and
   * changes nothing, unless that is a valid {@link PlainListpack} that fits one leaf.
   */
  public boolean tryRestoreFirst(byte[] listpack) {
    if (size() > 0 || listpack.length > LEAF_BYTES) {
      return false;
    }
    PlainListpack cursor = new PlainListpack(listpack);
    while (cursor.hasNext()) {
      cursor.next();
    }
    if (!cursor.isComplete() || cursor.count == 0) {
      return false;
    }
    byte[] entries = Arrays.copyOfRange(listpack, PlainListpack.HEADER_BYTES, cursor.at);
    large().insertAfter(LeafSequence.NONE, Leaf.of(entries, cursor.count), 0);
    return true;
  }

  /** Appends elements to a large list. */
  public void restoreAll(PackedElements elements) {
    PackedList.appendAll(large(), elements, LEAF_BYTES);
  }

  /** Visits all elements in order, without unpacking them. */
  public void forEachPacked(PackedVisitor visitor) {
    for (Leaf leaf : small != null ? new Leaf[] {small} : large().all()) {
      PackedList.forEachPacked(leaf, visitor);
    }
  }

  // ---------------------------------------------------------------- Value methods

  @Override
  public ElementChunks capture() {
    return small != null
        ? ElementChunks.Leaves.of(small.copy(null), ListValue::emit)
        : new ElementChunks.Leaves(large(), ListValue::emit);
  }

  @Override
  public void emit(ElementVisitor visitor) {
    if (small != null) {
      emit(small, visitor);
    } else {
      large().emit(ListValue::emit, visitor);
    }
  }

  private static void emit(Leaf leaf, ElementVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = PackedList.next(leaf.array, at)) {
      PackedElement.emit(leaf.array, at, visitor);
    }
  }

  @Override
  public long footprint() {
    return small != null ? small.footprint() : large().footprint();
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    if (small != null) {
      small.tallyHeap(tally);
    } else {
      large().tallyHeap(tally);
    }
  }

  @Override
  public long bytesUpTo(long limit) {
    return small != null ? small.length() : large().bytesUpTo(limit);
  }

  @Override
  public DataType<ListValue> type() {
    return DataType.LIST;
  }

  @Override
  public boolean isEmpty() {
    return size() == 0;
  }

  @Override
  public ListValue copy() {
    return small != null
        ? new ListValue(small.copy(null), null)
        : new ListValue(null, large().copy());
  }

  @Override
  public void reportCopies(@Nullable LongConsumer listener) {
    if (large != null) {
      large.reportCopies(listener);
    }
  }

  @Override
  public String encoding() {
    return small != null ? "listpack" : "quicklist";
  }

  @Override
  public long weight() {
    return size();
  }

  /** Bytes of the leaves' arrays. */
  long capacity() {
    if (small != null) {
      return small.capacity();
    }
    return large().capacity();
  }

  /** Checks the invariants; for tests. */
  void validate() {
    if (small != null) {
      LeafSequence.check(large == null, "list is both small and large");
      validate(small);
      return;
    }
    large().validate();
    for (int position = large().first();
        position != LeafSequence.NONE;
        position = large().next(position)) {
      Leaf leaf = large().leaf(position);
      LeafSequence.check(
          leaf.length() <= LEAF_BYTES || leaf.count == 1, "multi-element leaf is too large");
      validate(leaf);
    }
  }

  private static void validate(Leaf leaf) {
    int count = 0;
    int at = leaf.start;
    while (at < leaf.end) {
      int next = PackedList.next(leaf.array, at);
      LeafSequence.check(
          PackedList.previous(leaf.array, next) == at, "element has the wrong trailing length");
      at = next;
      count++;
    }
    LeafSequence.check(at == leaf.end, "element extends past the end of its leaf");
    LeafSequence.check(count == leaf.count, "leaf element count mismatch");
  }
}
