package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.RegionPadding;
import java.util.Arrays;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Ordered sequence of a large value's leaves, searchable by rank or by key.
 *
 * <pre>
 *   root      branches [ b0 | b1 | … ]         with the first key and record count of each
 *   branch    leaves [ L0 | L1 | L2 | … ]      up to 512
 *             counts [ 31 | 40 | 12 | … ]      records in each leaf
 *             keys   [ k0 | k1 | k2 | … ]      sort key of each leaf's first record
 *   leaf      record record record …           up to a few KB
 * </pre>
 *
 * <p>This is a B+ tree of fixed height three with an unbounded root: a million 80-byte records take
 * 30,000 leaves in about a hundred branches. Counts and keys are stored contiguously in the
 * branches, so a search touches two or three arrays and one leaf. The tree is never rebuilt. One
 * operation moves at most a leaf, a branch's three arrays and the root's references, so no command
 * stalls on a large value. A single leaf has no branch: most hashes with one long value, streams
 * and sets of field TTLs are that small.
 *
 * <p>Leaf boundaries depend on history and are not observable. Commands, cursors and snapshots see
 * only ranks and records, in the order that the value defines.
 *
 * <p><b>Sharing.</b> {@link #copy} and {@link #capture} share leaves instead of copying records.
 * Each leaf and branch has an owner, and a sequence modifies only its own in place ({@link
 * #writable}). After sharing it owns none and copies each on first write: a few KB per command.
 *
 * <p>A <i>position</i> packs a leaf's branch index and leaf index into one {@code int}. It is valid
 * until leaves are added or removed.
 *
 * <p>Invariants: there are branches only for two or more leaves; no branch or leaf is empty; counts
 * and keys match their leaves; keys are nondecreasing; {@code records} is the sum of all counts and
 * {@code recordBytes} the sum of all lengths.
 */
final class LeafSequence {
  /** No position. */
  static final int NONE = -1;

  /** Maximum leaves per branch, so that its arrays can be moved within a microsecond. */
  static final int BRANCH_LEAVES = 512;

  /** A branch with fewer leaves merges with its neighbor if both fit in half a branch. */
  private static final int SPARSE_BRANCH = BRANCH_LEAVES / 8;

  /** Overhead of the root and the first branch. */
  private static final int OVERHEAD_BYTES = 256;

  /** A reference, a count and a key. */
  private static final int BRANCH_BYTES_PER_LEAF = 20;

  /** This object and its owner. */
  private static final int OBJECT_BYTES = 88;

  /** The same with the headers of the root's arrays. */
  static final int ROOT_HEAP_BYTES = OBJECT_BYTES + 48;

  /** A branch with its place in the root, and its arrays at their smallest. */
  static final int BRANCH_HEAP_BYTES = 104;

  /** A leaf's object, and its place in a branch that has room for half as many again. */
  static final int LEAF_HEAP_BYTES = Leaf.OBJECT_BYTES + 24;

  private static final int LEAF_BITS = 10;
  private static final int LEAF_MASK = (1 << LEAF_BITS) - 1;

  private static final Branch[] NO_BRANCHES = {};
  private static final long[] NO_NUMBERS = {};

  private Branch[] branches = NO_BRANCHES;
  private long[] branchKeys = NO_NUMBERS;
  private long[] branchRecords = NO_NUMBERS;
  private int size;

  /** The leaf at position 0, if there is no other. */
  private @Nullable Leaf only;

  private long onlyKey;
  private long records;
  private long recordBytes;
  private Object owner = new Object();

  // The heap that the leaves take. Not replicated state.
  private long leafHeapBytes;
  private RegionPadding leafPadding = RegionPadding.NONE;

  /** Total size of the shared leaves that were copied or removed. Not replicated state. */
  private long unsharedBytes;

  private @Nullable LongConsumer copyListener;

  /** Creates an empty sequence. */
  LeafSequence() {}

  /** Copies a sequence that is never modified again, without writing to it. */
  LeafSequence(LeafSequence other) {
    branches = other.branches;
    branchKeys = other.branchKeys;
    branchRecords = other.branchRecords;
    size = other.size;
    resizeRoot(size);
    only = other.only;
    onlyKey = other.onlyKey;
    records = other.records;
    recordBytes = other.recordBytes;
    leafHeapBytes = other.leafHeapBytes;
    leafPadding = other.leafPadding;
  }

  private static final class Branch {
    final Object owner;
    @Nullable Leaf[] leaves;
    int[] counts;
    long[] keys;
    int size;
    long records;

    /** A copy shares these arrays until it changes them, because most writes change no key. */
    boolean sharesCounts;

    boolean sharesKeys;

    Branch(Object owner) {
      this.owner = owner;
      leaves = new Leaf[1];
      counts = new int[1];
      keys = new long[1];
    }

    Branch(Object owner, Branch other) {
      this.owner = owner;
      size = other.size;
      records = other.records;
      leaves = Arrays.copyOf(other.leaves, size);
      counts = other.counts;
      keys = other.keys;
      sharesCounts = true;
      sharesKeys = true;
    }

    void update(int position, int count, long key) {
      if (count != counts[position]) {
        counts = sharesCounts ? Arrays.copyOf(counts, leaves.length) : counts;
        sharesCounts = false;
        records += count - counts[position];
        counts[position] = count;
      }
      if (key != keys[position]) {
        keys = sharesKeys ? Arrays.copyOf(keys, leaves.length) : keys;
        sharesKeys = false;
        keys[position] = key;
      }
    }

    Leaf at(int position) {
      Leaf leaf = leaves[position];
      if (leaf == null) {
        throw new AssertionError(
            "branch with " + size + " leaves has no leaf at index " + position);
      }
      return leaf;
    }

    void insert(int position, Leaf leaf, long key) {
      if (size == leaves.length) {
        resize(size + size / 4 + 2);
      }
      assert !sharesCounts && !sharesKeys : "a copy has no free places, so it has been resized";
      System.arraycopy(leaves, position, leaves, position + 1, size - position);
      System.arraycopy(counts, position, counts, position + 1, size - position);
      System.arraycopy(keys, position, keys, position + 1, size - position);
      leaves[position] = leaf;
      counts[position] = leaf.count;
      keys[position] = key;
      records += leaf.count;
      size++;
    }

    void remove(int position) {
      if (sharesCounts || sharesKeys) {
        resize(size);
      }
      records -= counts[position];
      size--;
      System.arraycopy(leaves, position + 1, leaves, position, size - position);
      System.arraycopy(counts, position + 1, counts, position, size - position);
      System.arraycopy(keys, position + 1, keys, position, size - position);
      leaves[size] = null;
      if (leaves.length > size + size / 2 + 1) {
        resize(size + size / 4);
      }
    }

    Branch splitInHalf() {
      Branch right = new Branch(owner);
      int middle = size / 2;
      right.leaves = Arrays.copyOfRange(leaves, middle, size);
      right.counts = Arrays.copyOfRange(counts, middle, size);
      right.keys = Arrays.copyOfRange(keys, middle, size);
      right.size = size - middle;
      for (int count : right.counts) {
        right.records += count;
      }
      records -= right.records;
      size = middle;
      resize(size + size / 4);
      return right;
    }

    void append(Branch right) {
      for (int i = 0; i < right.size; i++) {
        insert(size, right.at(i), right.keys[i]);
      }
    }

    private void resize(int capacity) {
      leaves = Arrays.copyOf(leaves, capacity);
      counts = Arrays.copyOf(counts, capacity);
      keys = Arrays.copyOf(keys, capacity);
      sharesCounts = false;
      sharesKeys = false;
    }
  }

  /** The number of records. */
  long records() {
    return records;
  }

  /** The number of leaves. */
  int leaves() {
    int leaves = only == null ? 0 : 1;
    for (int i = 0; i < size; i++) {
      leaves += branches[i].size;
    }
    return leaves;
  }

  /** The number of branches, where a single leaf counts as one. */
  int branches() {
    return only == null ? size : 1;
  }

  /** Bytes of the leaves' arrays. */
  long capacity() {
    long bytes = 0;
    for (int position = first(); position != NONE; position = next(position)) {
      bytes += leaf(position).capacity();
    }
    return bytes;
  }

  /** The bytes of the records. The sum is cached, so the limit is ignored. */
  long bytesUpTo(long limit) {
    return recordBytes;
  }

  /**
   * See {@link Value#footprint}. Adds an eighth for free space, leaf headers and branch entries.
   */
  long footprint() {
    return footprint(recordBytes);
  }

  static long footprint(long recordBytes) {
    return OVERHEAD_BYTES + recordBytes + recordBytes / 8;
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(heapBytes(), leafPadding);
  }

  /** The same without padding. */
  long heapBytes() {
    return leafHeapBytes
        + (size == 0 ? OBJECT_BYTES : ROOT_HEAP_BYTES + (long) BRANCH_HEAP_BYTES * size);
  }

  private void countHeap(int capacity, int sign) {
    leafHeapBytes += sign * (LEAF_HEAP_BYTES + HeapTally.arrayBytes(capacity));
    leafPadding = leafPadding.plusArray(capacity, sign);
  }

  /** Emits the elements of all leaves in order. */
  void emit(ElementChunks.Leaves.Decoder decoder, ElementVisitor visitor) {
    for (int position = first(); position != NONE; position = next(position)) {
      decoder.emit(leaf(position), visitor);
    }
  }

  /** Whether there are no leaves. */
  boolean isEmpty() {
    return size == 0 && only == null;
  }

  // ---------------------------------------------------------------- iteration

  /** The first position, or {@link #NONE}. */
  int first() {
    return isEmpty() ? NONE : 0;
  }

  /** The last position, or {@link #NONE}. */
  int last() {
    return size == 0 ? first() : position(size - 1, branches[size - 1].size - 1);
  }

  /** The next position, or {@link #NONE}. */
  int next(int position) {
    if (only != null) {
      return NONE;
    }
    int branch = position >>> LEAF_BITS;
    if ((position & LEAF_MASK) + 1 < branches[branch].size) {
      return position + 1;
    }
    return branch + 1 < size ? position(branch + 1, 0) : NONE;
  }

  /** The previous position, or {@link #NONE}. */
  int previous(int position) {
    int branch = position >>> LEAF_BITS;
    if ((position & LEAF_MASK) > 0) {
      return position - 1;
    }
    return branch > 0 ? position(branch - 1, branches[branch - 1].size - 1) : NONE;
  }

  /** The leaf at this position. It must not be modified. */
  Leaf leaf(int position) {
    return only != null ? only : branches[position >>> LEAF_BITS].at(position & LEAF_MASK);
  }

  /** The sort key of the first record in the leaf at this position. */
  long key(int position) {
    return only != null ? onlyKey : branches[position >>> LEAF_BITS].keys[position & LEAF_MASK];
  }

  private static int position(int branch, int leaf) {
    return branch << LEAF_BITS | leaf;
  }

  // ---------------------------------------------------------------- search

  /**
   * Locates a rank, 0 to {@link #records} − 1. Returns the leaf position in the high 32 bits and
   * the rank within the leaf in the low 32.
   */
  long locate(long rank) {
    if (only != null) {
      return rank;
    }
    int branch = 0;
    long remaining = rank;
    while (remaining >= branchRecords[branch]) {
      remaining -= branchRecords[branch];
      branch++;
    }
    int[] counts = branches[branch].counts;
    int leaf = 0;
    while (remaining >= counts[leaf]) {
      remaining -= counts[leaf];
      leaf++;
    }
    return (long) position(branch, leaf) << 32 | remaining;
  }

  /** The number of records before the leaf at this position. */
  long recordsBefore(int position) {
    if (only != null) {
      return 0;
    }
    long before = 0;
    int branch = position >>> LEAF_BITS;
    for (int i = 0; i < branch; i++) {
      before += branchRecords[i];
    }
    int[] counts = branches[branch].counts;
    for (int i = 0; i < (position & LEAF_MASK); i++) {
      before += counts[i];
    }
    return before;
  }

  /**
   * Returns the last position whose first record is not greater than the target, or the first
   * position if there is none. Compares by key and breaks ties with {@code order}, which compares
   * the target with a leaf's first record. The sequence must not be empty.
   */
  int floor(long key, ToIntFunction<Leaf> order) {
    if (only != null) {
      return 0;
    }
    int low = 0;
    int high = size - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (branchKeys[middle] > key
          || (branchKeys[middle] == key && order.applyAsInt(branches[middle].at(0)) < 0)) {
        high = middle - 1;
      } else {
        low = middle;
      }
    }
    Branch branch = branches[low];
    int lowLeaf = 0;
    int highLeaf = branch.size - 1;
    while (lowLeaf < highLeaf) {
      int middle = (lowLeaf + highLeaf + 1) >>> 1;
      if (branch.keys[middle] > key
          || (branch.keys[middle] == key && order.applyAsInt(branch.at(middle)) < 0)) {
        highLeaf = middle - 1;
      } else {
        lowLeaf = middle;
      }
    }
    return position(low, lowLeaf);
  }

  // ---------------------------------------------------------------- writing

  /** Returns the leaf at this position for modification. Call {@link #changed} afterward. */
  @SuppressWarnings("ReferenceEquality") // owners are identity tokens
  Leaf writable(int position) {
    Leaf leaf = leaf(position);
    if (leaf.owner != owner) {
      unsharedBytes += leaf.footprint();
      reportCopy(leaf.footprint());
      leaf = leaf.copyForWriting(owner);
      if (only != null) {
        only = leaf;
      } else {
        writableBranch(position >>> LEAF_BITS).leaves[position & LEAF_MASK] = leaf;
      }
      resized(leaf); // the copy has another capacity
    }
    return leaf;
  }

  @SuppressWarnings("ReferenceEquality") // owners are identity tokens
  private Branch writableBranch(int index) {
    if (branches[index].owner != owner) {
      reportCopy((long) BRANCH_BYTES_PER_LEAF * branches[index].size);
      branches[index] = new Branch(owner, branches[index]);
    }
    return branches[index];
  }

  /** See {@link Value#reportCopies}. */
  void reportCopies(@Nullable LongConsumer listener) {
    copyListener = listener;
  }

  private void reportCopy(long bytes) {
    if (copyListener != null) {
      copyListener.accept(bytes);
    }
  }

  /** Releases a leaf's free space, unless that would duplicate a shared element of any size. */
  @SuppressWarnings("ReferenceEquality") // owners are identity tokens
  void trim(int position) {
    if (leaf(position).owner == owner || leaf(position).count > 1) {
      Leaf leaf = writable(position);
      leaf.trim();
      resized(leaf);
    }
  }

  /** Records a modified leaf's count and the sort key of its first record. */
  void changed(int position, long key) {
    if (only != null) {
      records = only.count;
      onlyKey = key;
      resized(only);
      return;
    }
    Branch branch = writableBranch(position >>> LEAF_BITS);
    int leaf = position & LEAF_MASK;
    records += branch.at(leaf).count - branch.counts[leaf];
    branch.update(leaf, branch.at(leaf).count, key);
    updateRoot(position >>> LEAF_BITS);
    resized(branch.at(leaf));
  }

  /** Records the new length of a leaf whose count and first record are unchanged. */
  void resized(Leaf leaf) {
    recordBytes += leaf.length() - leaf.countedBytes;
    leaf.countedBytes = leaf.length();
    if (leaf.capacity() != leaf.countedCapacity) {
      countHeap(leaf.countedCapacity, -1);
      leaf.countedCapacity = leaf.capacity();
      countHeap(leaf.countedCapacity, 1);
    }
  }

  /** Updates the root's copy of a branch's first key and record count. */
  private void updateRoot(int branch) {
    branchKeys[branch] = branches[branch].keys[0];
    branchRecords[branch] = branches[branch].records;
  }

  /** Inserts a leaf after the given position, or at the front for {@link #NONE}. */
  void insertAfter(int position, Leaf leaf, long key) {
    if (only != null) {
      moveIntoBranch(only);
    }
    leaf.owner = owner;
    records += leaf.count;
    leaf.countedBytes = leaf.length();
    recordBytes += leaf.length();
    leaf.countedCapacity = leaf.capacity();
    countHeap(leaf.countedCapacity, 1);
    if (size == 0) {
      only = leaf;
      onlyKey = key;
      return;
    }
    int inBranch = position == NONE ? 0 : position >>> LEAF_BITS;
    Branch branch = writableBranch(inBranch);
    branch.insert(position == NONE ? 0 : (position & LEAF_MASK) + 1, leaf, key);
    if (branch.size > BRANCH_LEAVES) {
      Branch right = branch.splitInHalf();
      insertBranch(inBranch + 1, right);
      updateRoot(inBranch + 1);
    }
    updateRoot(inBranch);
  }

  /** Keeps the recorded count, because the caller may report a change of this leaf later. */
  private void moveIntoBranch(Leaf single) {
    Branch branch = new Branch(owner);
    branch.insert(0, single, onlyKey);
    branch.counts[0] = Math.toIntExact(records);
    branch.records = records;
    only = null;
    insertBranch(0, branch);
  }

  private void insertBranch(int at, Branch branch) {
    if (size == branches.length) {
      resizeRoot(size + size / 4 + 1);
    }
    System.arraycopy(branches, at, branches, at + 1, size - at);
    System.arraycopy(branchKeys, at, branchKeys, at + 1, size - at);
    System.arraycopy(branchRecords, at, branchRecords, at + 1, size - at);
    branches[at] = branch;
    size++;
  }

  private void resizeRoot(int capacity) {
    branches = capacity == 0 ? NO_BRANCHES : Arrays.copyOf(branches, capacity);
    branchKeys = capacity == 0 ? NO_NUMBERS : Arrays.copyOf(branchKeys, capacity);
    branchRecords = capacity == 0 ? NO_NUMBERS : Arrays.copyOf(branchRecords, capacity);
  }

  /** Removes the leaf at this position. */
  @SuppressWarnings("ReferenceEquality") // owners are identity tokens
  void remove(int position) {
    Leaf leaf = leaf(position);
    if (leaf.owner != owner) {
      unsharedBytes += leaf.footprint();
    }
    recordBytes -= leaf.countedBytes;
    countHeap(leaf.countedCapacity, -1);
    if (only != null) {
      only = null;
      records = 0;
      return;
    }
    removeFromBranch(position);
    if (size == 1 && branches[0].size == 1) {
      only = branches[0].at(0);
      onlyKey = branches[0].keys[0];
      removeBranch(0);
    }
  }

  private void removeFromBranch(int position) {
    int inBranch = position >>> LEAF_BITS;
    Branch branch = writableBranch(inBranch);
    records -= branch.counts[position & LEAF_MASK];
    branch.remove(position & LEAF_MASK);
    if (branch.size == 0) {
      removeBranch(inBranch);
      return;
    }
    updateRoot(inBranch);
    if (branch.size < SPARSE_BRANCH) {
      maybeJoinBranches(inBranch > 0 ? inBranch - 1 : inBranch);
    }
  }

  private void maybeJoinBranches(int left) {
    if (left + 1 < size && branches[left].size + branches[left + 1].size <= BRANCH_LEAVES / 2) {
      writableBranch(left).append(branches[left + 1]);
      updateRoot(left);
      removeBranch(left + 1);
    }
  }

  private void removeBranch(int branch) {
    size--;
    System.arraycopy(branches, branch + 1, branches, branch, size - branch);
    System.arraycopy(branchKeys, branch + 1, branchKeys, branch, size - branch);
    System.arraycopy(branchRecords, branch + 1, branchRecords, branch, size - branch);
    resizeRoot(size); // also drops the last reference
  }

  /**
   * Merges the leaf at this position with a neighbor in its branch if the result is within both
   * limits.
   */
  void maybeJoin(int position, int maxBytes, int maxCount) {
    if (only != null) {
      return;
    }
    Branch branch = branches[position >>> LEAF_BITS];
    int leaf = position & LEAF_MASK;
    if (!maybeJoin(position, branch, leaf, maxBytes, maxCount) && leaf > 0) {
      maybeJoin(position - 1, branch, leaf - 1, maxBytes, maxCount);
    }
  }

  private boolean maybeJoin(int position, Branch branch, int leaf, int maxBytes, int maxCount) {
    if (leaf + 1 >= branch.size) {
      return false;
    }
    Leaf right = branch.at(leaf + 1);
    Leaf left = branch.at(leaf);
    if ((long) left.length() + right.length() > maxBytes || left.count + right.count > maxCount) {
      return false;
    }
    writable(position).append(right);
    changed(position, key(position));
    remove(position + 1); // last: it may merge branches, which invalidates positions
    return true;
  }

  // ---------------------------------------------------------------- sharing

  /** Returns an independent copy. Branches and leaves are shared and copied on write. */
  LeafSequence copy() {
    owner = new Object();
    return new LeafSequence(this);
  }

  /** Captures the current leaves in order. Later changes to this sequence do not affect them. */
  Leaf[] capture() {
    owner = new Object();
    return all();
  }

  /** Returns a gauge of the size of the shared leaves that are copied or removed from now on. */
  LongSupplier trackUnsharedBytes() {
    long before = unsharedBytes;
    return () -> unsharedBytes - before;
  }

  /** Returns the leaves in order, valid until the next change. */
  Leaf[] all() {
    if (only != null) {
      return new Leaf[] {only};
    }
    Leaf[] all = new Leaf[leaves()];
    int next = 0;
    for (int i = 0; i < size; i++) {
      System.arraycopy(branches[i].leaves, 0, all, next, branches[i].size);
      next += branches[i].size;
    }
    return all;
  }

  /** Checks the invariants; for tests. */
  void validate() {
    check(leaves() == 1 ? size == 0 : only == null, "a single leaf has a branch");
    for (int i = 0; i < size; i++) {
      Branch branch = branches[i];
      long inBranch = 0;
      check(branch.size > 0, "empty branch");
      for (int j = 0; j < branch.size; j++) {
        check(branch.at(j).count == branch.counts[j], "leaf count mismatch");
        inBranch += branch.counts[j];
      }
      check(inBranch == branch.records, "branch record count mismatch");
      check(inBranch == branchRecords[i], "root and branch record counts differ");
      check(branch.keys[0] == branchKeys[i], "root and branch keys differ");
    }
    long sum = 0;
    long bytes = 0;
    HeapTally heap = new HeapTally();
    long lastKey = Long.MIN_VALUE;
    for (int position = first(); position != NONE; position = next(position)) {
      Leaf leaf = leaf(position);
      check(leaf.count > 0, "empty leaf");
      check(key(position) >= lastKey, "keys are not in ascending order");
      check(0 <= leaf.start && leaf.start < leaf.end, "leaf has no bytes");
      check(leaf.end <= leaf.array.length, "leaf extends past the end of its array");
      lastKey = key(position);
      sum += leaf.count;
      bytes += leaf.length();
      heap.add(LEAF_HEAP_BYTES);
      heap.addArray(leaf.capacity());
    }
    check(sum == records, "total record count mismatch");
    check(recordBytes == bytes, "total byte count mismatch");
    check(leafHeapBytes == heap.bytes(), "heap size mismatch");
    check(leafPadding.plus(heap.padding(), -1).isNone(), "padding mismatch");
  }

  static void check(boolean condition, String message) {
    if (!condition) {
      throw new AssertionError(message);
    }
  }
}
