package io.flotilla.statemachine.scripting.values;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A Lua table: an array part for the keys 1, 2, 3 …, and a hash part of nodes for all others.
 *
 * <p>The layout is visible to scripts. {@code pairs}, cjson and cmsgpack iterate in storage order,
 * and {@code #} returns one of several borders if there are holes. Anything that a script writes to
 * the keyspace in that order must be identical on every replica, and users expect it to match
 * Redis. The layout is therefore the same as in Redis, node for node:
 *
 * <pre>
 *   array   [1] [2] [3] [4]             sized so that more than half of it is in use
 *   nodes   {a=1} { } {b=2} {c=3}       a power of two; colliding keys are chained
 *              ^───────────────┘        the search for free nodes only moves down from the end
 * </pre>
 *
 * <p><b>A new key</b> goes to its main position, determined by its hash. If the key there has a nil
 * value, it is replaced. Otherwise one of the two moves to a free node: the colliding key if it is
 * not in its own main position, or else the new key. The table is rehashed only when no free node
 * is left: the array part becomes the largest power of two that is more than half full, and the
 * hash part gets one node per remaining key, rounded up to a power of two.
 *
 * <p><b>A key set to nil keeps its node</b> until then, so that a traversal with {@link #next} may
 * clear fields.
 *
 * <p>Growth is charged in advance to the {@link Budget} of the invocation that created the table.
 *
 * <p>Invariant: the chain that starts at a key's main position leads to its node. It may pass
 * through nodes with other main positions, because a key that reuses a node stays in that node's
 * chain.
 */
@SuppressWarnings("ReferenceEquality") // sentinel and identity comparisons
public final class LuaTable implements LuaObject {
  /** The size of a table, excluding its slots and nodes. */
  public static final int OVERHEAD_BYTES = 96;

  /** The size of an array slot that holds a number. */
  private static final int SLOT_BYTES = 24;

  /** The size of a node. */
  private static final int NODE_BYTES = 48;

  /** A table with more nodes does not fit in the CPU cache. */
  private static final int CACHED_NODES = 1 << 14;

  private static final int CACHE_MISS_STEPS = 16;

  /** Maximum size of the array part. */
  private static final int MAX_ARRAY_SIZE = 1 << 26;

  private static final int MAX_NODES = 1 << 26;

  private static final @Nullable Object[] EMPTY_ARRAY = {};

  /** A single dummy node, so that lookups need no special case for an empty hash part. */
  private static final @Nullable Object[] NO_NODES = {null, null};

  private static final int[] NO_CHAINS = {-1};

  private final Budget budget;
  private final int objectId;

  /** The array part: the values of the keys from 1 to its length. */
  private @Nullable Object[] array = EMPTY_ARRAY;

  /** The hash part: keys at even indexes, each followed by its value. */
  private @Nullable Object[] nodes = NO_NODES;

  /** For each node, the next node of its collision chain, or -1. */
  private int[] chains = NO_CHAINS;

  /** Nodes from this index up are in use or were skipped. */
  private int freeBelow;

  private @Nullable LuaTable metatable;
  private boolean readOnly;
  private int markEpoch;

  /** Creates an empty table. */
  public LuaTable(Budget budget) {
    this(budget, 0, 0);
  }

  /** Creates an empty table with the given array and hash sizes. */
  public LuaTable(Budget budget, int arraySize, int nodeCount) {
    this.budget = budget;
    budget.chargeBytes(OVERHEAD_BYTES);
    objectId = budget.nextObjectId();
    if (arraySize > 0) {
      chargeForSlots(arraySize);
      array = new Object[arraySize];
    }
    if (nodeCount > 0) {
      allocateNodes(nodeCount);
    }
  }

  /** Copies the table for another invocation, which cannot modify a shared one. */
  public LuaTable copy(Budget targetBudget) {
    LuaTable copy = new LuaTable(targetBudget);
    copy.replaceWith(this);
    return copy;
  }

  /** Replaces the contents, iteration order and metatable with those of another table. */
  public void replaceWith(LuaTable other) {
    budget.chargeBytes(other.footprint() - OVERHEAD_BYTES);
    array = other.array.clone();
    nodes = other.nodes == NO_NODES ? NO_NODES : other.nodes.clone();
    chains = other.chains.clone();
    freeBelow = other.freeBelow;
    metatable = other.metatable;
  }

  @Override
  public int objectId() {
    return objectId;
  }

  /** The metatable, or null. */
  public @Nullable LuaTable metatable() {
    return metatable;
  }

  /** Sets or removes the metatable. */
  public void metatable(@Nullable LuaTable table) {
    metatable = table;
  }

  /**
   * Whether scripts may not modify the table. All tables shared between invocations are read-only.
   */
  public boolean isReadOnly() {
    return readOnly;
  }

  /**
   * Sets whether the table is read-only for scripts. Its creator may still modify it until it is
   * published.
   */
  public LuaTable readOnly(boolean enabled) {
    readOnly = enabled;
    return this;
  }

  /** Whether an assignment is a raw set: the table is writable and has no metatable. */
  public boolean isPlain() {
    return metatable == null && !readOnly;
  }

  /** The table's size, for live memory accounting. */
  public long footprint() {
    return OVERHEAD_BYTES
        + (long) array.length * SLOT_BYTES
        + (nodes == NO_NODES ? 0 : (long) chains.length * NODE_BYTES);
  }

  /** Marks the table for this epoch (a positive number) and returns whether it was unmarked. */
  public boolean mark(int epoch) {
    boolean first = markEpoch != epoch;
    markEpoch = epoch;
    return first;
  }

  // ---- lookup

  /** Returns the value of any key, or nil. Ignores metamethods. */
  public @Nullable Object get(@Nullable Object key) {
    if (key instanceof LuaString text) {
      return get(text);
    }
    if (key instanceof Double number) {
      return get(number.doubleValue());
    }
    int node = key == null ? -1 : nodeOfOther(key);
    return node < 0 ? null : nodes[2 * node + 1];
  }

  /** Returns the value of a string key, or nil. */
  public @Nullable Object get(LuaString key) {
    @Nullable Object[] all = nodes;
    int node = mainPosition(key);
    do {
      Object nodeKey = all[2 * node];
      if (nodeKey == key || (nodeKey instanceof LuaString text && text.contentEquals(key))) {
        return all[2 * node + 1];
      }
      node = nextInChain(node);
    } while (node >= 0);
    return null;
  }

  /** Returns the value of a number key, or nil. */
  public @Nullable Object get(double key) {
    int intKey = (int) key;
    if (intKey == key) {
      return get(intKey);
    }
    int node = nodeOf(key);
    return node < 0 ? null : nodes[2 * node + 1];
  }

  /** Returns the value of an integer key, or nil. */
  public @Nullable Object get(int key) {
    int index = key - 1;
    if (index >= 0 && index < array.length) {
      return array[index];
    }
    int node = nodes == NO_NODES ? -1 : nodeOf((double) key);
    return node < 0 ? null : nodes[2 * node + 1];
  }

  private int nodeOf(double key) {
    int node = mainPosition(key);
    do {
      if (nodes[2 * node] instanceof Double number && number.doubleValue() == key) {
        return node;
      }
      node = nextInChain(node);
    } while (node >= 0);
    return -1;
  }

  private int nodeOf(LuaString key) {
    int node = mainPosition(key);
    do {
      Object nodeKey = nodes[2 * node];
      if (nodeKey == key || (nodeKey instanceof LuaString text && text.contentEquals(key))) {
        return node;
      }
      node = nextInChain(node);
    } while (node >= 0);
    return -1;
  }

  private int nodeOfOther(Object key) {
    int node = mainPosition(key);
    do {
      if (nodes[2 * node] == key) {
        return node;
      }
      node = nextInChain(node);
    } while (node >= 0);
    return -1;
  }

  /**
   * Returns the next node of a chain. Charged, because crafted keys can make a chain as long as the
   * table.
   */
  private int nextInChain(int node) {
    budget.chargeOverhead(1);
    return chains[node];
  }

  private int nodeOfAny(Object key) {
    return key instanceof LuaString text
        ? nodeOf(text)
        : key instanceof Double number ? nodeOf(number) : nodeOfOther(key);
  }

  // ---- modification

  /**
   * Sets the value of any key, which may be nil. Ignores metamethods.
   *
   * @throws LuaError if the key is nil or NaN
   */
  @SuppressWarnings("IfChainToSwitch") // A hot path: a type switch calls a method handle.
  public void put(@Nullable Object key, @Nullable Object value) {
    if (key instanceof LuaString text) {
      put(text, value);
    } else if (key instanceof Double number) {
      put(number.doubleValue(), value);
    } else if (key == null) {
      throw new LuaError("table index is nil");
    } else {
      int node = nodeOfOther(key);
      if (node < 0) {
        node = insert(key);
      }
      nodes[2 * node + 1] = value;
    }
  }

  /** Sets the value of a string key. */
  public void put(LuaString key, @Nullable Object value) {
    int node = nodeOf(key);
    if (node < 0) {
      node = insert(key);
    }
    nodes[2 * node + 1] = value;
  }

  /**
   * Sets the value of a number key.
   *
   * @throws LuaError if the key is NaN
   */
  public void put(double key, @Nullable Object value) {
    int intKey = (int) key;
    if (intKey == key) {
      put(intKey, value);
      return;
    }
    if (Double.isNaN(key)) {
      throw new LuaError("table index is NaN");
    }
    putInHashPart(key, value);
  }

  /** Sets the value of an integer key. */
  public void put(int key, @Nullable Object value) {
    int index = key - 1;
    if (index >= 0 && index < array.length) {
      array[index] = value;
    } else {
      putInHashPart(key, value);
    }
  }

  private void putInHashPart(double key, @Nullable Object value) {
    int node = nodeOf(key);
    if (node < 0) {
      node = insert(Values.box(key));
      if (node < 0) {
        array[-node - 1] = value; // a rehash moved the key to the array part
        return;
      }
    }
    nodes[2 * node + 1] = value;
  }

  /**
   * Allocates a node for a new key.
   *
   * @return the node, or -(array index) - 1 if a rehash moved the integer key to the array part
   */
  private int insert(Object key) {
    int main = mainPosition(key);
    if (nodes == NO_NODES || nodes[2 * main + 1] != null) {
      int free = freeNode();
      if (free < 0) {
        rehash(key);
        int index = arrayIndex(key);
        return index >= 0 && index < array.length ? -index - 1 : insert(key);
      }
      int collidingMain = mainPosition(nodes[2 * main]);
      if (collidingMain == main) {
        chains[free] = chains[main];
        chains[main] = free;
        main = free;
      } else {
        int previous = collidingMain;
        while (chains[previous] != main) {
          previous = nextInChain(previous);
        }
        chains[previous] = free;
        nodes[2 * free] = nodes[2 * main];
        nodes[2 * free + 1] = nodes[2 * main + 1];
        chains[free] = chains[main];
        chains[main] = -1;
        nodes[2 * main + 1] = null;
      }
    }
    nodes[2 * main] = key;
    return main;
  }

  private int freeNode() {
    while (freeBelow > 0) {
      freeBelow--;
      if (nodes[2 * freeBelow] == null) {
        return freeBelow;
      }
    }
    return -1;
  }

  private int mainPosition(@Nullable Object key) {
    int last = chains.length - 1;
    return switch (key) {
      case LuaString text -> mainPosition(text);
      case Double number -> mainPosition(number.doubleValue());
      case Boolean bool -> (bool ? 1 : 0) & last;
      case LuaObject object -> Integer.remainderUnsigned(object.objectId() * 32, last | 1);
      case null, default -> 0;
    };
  }

  private int mainPosition(LuaString text) {
    chargeForCacheMisses();
    return text.hash() & (chains.length - 1);
  }

  private void chargeForCacheMisses() {
    if (chains.length > CACHED_NODES) {
      budget.chargeOverhead(CACHE_MISS_STEPS);
    }
  }

  private int mainPosition(double number) {
    chargeForCacheMisses();
    if (number == 0) {
      return 0;
    }
    long bits = Double.doubleToLongBits(number);
    return Integer.remainderUnsigned((int) bits + (int) (bits >>> 32), (chains.length - 1) | 1);
  }

  /** The key's index in an array part of any size, or -1 if it can never be stored there. */
  private static int arrayIndex(@Nullable Object key) {
    if (key instanceof Double number) {
      int intKey = (int) number.doubleValue();
      if (intKey == number && intKey >= 1 && intKey <= MAX_ARRAY_SIZE) {
        return intKey - 1;
      }
    }
    return -1;
  }

  // ---- rehashing

  /**
   * Computes new sizes for all keys with non-nil values plus the new key, and resizes the table.
   */
  private void rehash(Object newKey) {
    budget.chargeSteps((array.length + chains.length) / 4 + 1);
    int[] slices = new int[28]; // number of keys above 2^(i-1) and up to 2^i
    int keys = 1 + countArray(slices);
    int candidates = keys - 1;
    for (int node = chains.length - 1; node >= 0; node--) {
      if (nodes[2 * node + 1] != null) {
        keys++;
        candidates += countKey(nodes[2 * node], slices);
      }
    }
    candidates += countKey(newKey, slices);
    int size = 0;
    int arrayKeys = 0;
    int seen = 0;
    for (int i = 0; i < slices.length && (1L << i) / 2 < candidates; i++) {
      seen += slices[i];
      if (slices[i] > 0 && seen > (1 << i) / 2) {
        size = 1 << i;
        arrayKeys = seen;
      }
    }
    resize(size, keys - arrayKeys);
  }

  private int countArray(int[] slices) {
    int all = 0;
    int index = 0;
    for (int i = 0; index < array.length; i++) {
      int end = Math.min(array.length, 1 << i);
      int count = 0;
      for (; index < end; index++) {
        if (array[index] != null) {
          count++;
        }
      }
      slices[i] += count;
      all += count;
    }
    return all;
  }

  private static int countKey(@Nullable Object key, int[] slices) {
    int index = arrayIndex(key);
    if (index < 0) {
      return 0;
    }
    slices[32 - Integer.numberOfLeadingZeros(index)]++;
    return 1;
  }

  /** Resizes both parts and reinserts the keys. */
  private void resize(int arraySize, int nodeCount) {
    @Nullable Object[] oldArray = array;
    @Nullable Object[] oldNodes = nodes;
    if (arraySize > oldArray.length) {
      chargeForSlots(arraySize);
    }
    if (arraySize != oldArray.length) {
      array = Arrays.copyOf(oldArray, arraySize);
    }
    allocateNodes(nodeCount);
    for (int index = arraySize; index < oldArray.length; index++) {
      if (oldArray[index] != null) {
        put(index + 1, oldArray[index]);
      }
    }
    for (int i = oldNodes.length - 2; i >= 0; i -= 2) {
      if (oldNodes[i + 1] != null) {
        put(oldNodes[i], oldNodes[i + 1]);
      }
    }
  }

  private void allocateNodes(int count) {
    if (count == 0) {
      nodes = NO_NODES;
      chains = NO_CHAINS;
      freeBelow = 0;
      return;
    }
    if (count > MAX_NODES) {
      throw new LuaError("table overflow");
    }
    int size = count == 1 ? 1 : Integer.highestOneBit(count - 1) << 1;
    chargeForNodes(size);
    nodes = new Object[2 * size];
    chains = new int[size];
    Arrays.fill(chains, -1);
    freeBelow = size;
  }

  private void chargeForSlots(int count) {
    budget.chargeSteps(count / 8);
    budget.chargeBytes((long) count * SLOT_BYTES);
  }

  private void chargeForNodes(int count) {
    budget.chargeSteps(count / 4);
    budget.chargeBytes((long) count * NODE_BYTES);
  }

  /**
   * Ensures that the keys 1 to {@code count} are in the array part; a table constructor knows its
   * size.
   */
  public void ensureArraySize(int count) {
    if (count > array.length) {
      resize(count, nodes == NO_NODES ? 0 : chains.length);
    }
  }

  // ---- length and traversal

  /**
   * The length operator {@code #}: returns a border, an integer n such that n has a value and n + 1
   * has none. The layout determines which one if there are several. Uses binary search in the array
   * part if that ends in nil; otherwise doubles n in the hash part until it finds nil, then uses
   * binary search.
   */
  public int length() {
    int size = array.length;
    if (size > 0 && array[size - 1] == null) {
      return binarySearchBorder(0, size);
    }
    if (nodes == NO_NODES) {
      return size;
    }
    int from = size;
    long to = size + 1L;
    while (get((double) to) != null) {
      from = (int) to;
      to *= 2;
      if (to > Integer.MAX_VALUE - 2) {
        return linearSearchBorder();
      }
    }
    return binarySearchBorder(from, (int) to);
  }

  /** Finds a border between an index with a value (or zero) and one without. */
  private int binarySearchBorder(int from, int to) {
    int low = from;
    int high = to;
    int halvings = 0;
    while (high - low > 1) {
      int middle = (low + high) >>> 1;
      halvings++;
      if (get(middle) == null) {
        high = middle;
      } else {
        low = middle;
      }
    }
    budget.chargeOverhead(halvings / 4);
    return low;
  }

  /** Linear search, the fallback for a maliciously constructed table. */
  private int linearSearchBorder() {
    int n = 1;
    while (get(n) != null) {
      budget.chargeSteps(1);
      n++;
    }
    return n - 1;
  }

  /** Returns the next position of a traversal over all keys. A traversal starts and ends at -1. */
  public int next(int position) {
    int current = position + 1;
    int from = current;
    while (current < array.length) {
      if (array[current] != null) {
        chargeForSkipped(current - from);
        return current;
      }
      current++;
    }
    for (int node = current - array.length; node < chains.length; node++) {
      if (nodes[2 * node + 1] != null) {
        chargeForSkipped(array.length + node - from);
        return array.length + node;
      }
    }
    chargeForSkipped(array.length + chains.length - from);
    return -1;
  }

  private void chargeForSkipped(int emptySlots) {
    if (emptySlots > 8) {
      budget.chargeSteps(emptySlots / 8);
    }
  }

  /** The key at a position returned by {@link #next}. */
  public Object keyAt(int position) {
    return position < array.length
        ? Values.box(position + 1)
        : Objects.requireNonNull(nodes[2 * (position - array.length)]);
  }

  /** Whether this key is at the given position, which may be out of range. */
  public boolean isAt(int position, Object key) {
    if (position < 0 || position >= array.length + nodes.length / 2) {
      return false;
    }
    return position < array.length
        ? key instanceof Double number && number.doubleValue() == position + 1
        : nodes[2 * (position - array.length)] == key;
  }

  /** The value at a position returned by {@link #next}. */
  public @Nullable Object valueAt(int position) {
    return position < array.length ? array[position] : nodes[2 * (position - array.length) + 1];
  }

  /**
   * Returns a key's position, from which {@link #next} continues; -1, the start, for nil.
   *
   * @throws LuaError if there is no such key
   */
  public int positionOf(@Nullable Object key) {
    if (key == null) {
      return -1;
    }
    int index = arrayIndex(key);
    if (index >= 0 && index < array.length) {
      return index;
    }
    int node = nodeOfAny(key);
    if (node < 0) {
      throw new LuaError("invalid key to 'next'");
    }
    return array.length + node;
  }
}
