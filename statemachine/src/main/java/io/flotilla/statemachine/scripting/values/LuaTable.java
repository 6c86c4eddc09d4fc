package io.flotilla.statemachine.scripting.values;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A table: an array for the keys 1, 2, 3 …, and nodes for all others.
 *
 * <p>Scripts see how a table is laid out. {@code pairs} tells the keys in the order in which they
 * lie, so do cjson and cmsgpack, and {@code #} finds one of several ends where there are holes.
 * What a script wrote to the keyspace by such an order must be the same on each replica, and people
 * expect it to be the same as on Redis. So the layout is Redis's, to the node:
 *
 * <pre>
 *   array   [1] [2] [3] [4]             the size is what fits: more than half of it is in use
 *   nodes   {a=1} { } {b=2} {c=3}       a power of two; keys that share a place are chained
 *              ^───────────────┘        free nodes are sought from the end, never going back
 * </pre>
 *
 * <p><b>A new key</b> goes to its main place, the one that its hash names. If the key there lost
 * its value, it gives way. Else one of the two must go to a free node: the one that is there, if
 * that is not its own main place; else the new one. When no free node is left, and only then,
 * everything is laid out again: the array becomes the largest power of two that is more than half
 * full, and the nodes as many as there are other keys, rounded up to a power of two.
 *
 * <p><b>A key without value stays</b> where it is until then, so that a walk by {@link #next} may
 * clear what it passes.
 *
 * <p>Growing is paid to the {@link Budget} of the call that made the table, before it happens.
 *
 * <p>Invariant: the chain that begins at a key's main place leads to its node. It may pass nodes of
 * other main places: a key that took over a node stays in the chain that it found there.
 */
@SuppressWarnings("ReferenceEquality") // a mark, and what is equal to nothing but itself
public final class LuaTable implements Named {
  /** What a table costs beside its places. */
  public static final int OVERHEAD_BYTES = 96;

  /** What a place of the array costs, with a number in it. */
  private static final int PLACE_BYTES = 24;

  /** What a node costs. */
  private static final int NODE_BYTES = 48;

  /** A table with more nodes does not fit a processor's cache. */
  private static final int CACHED_NODES = 1 << 14;

  private static final int CACHE_MISS_STEPS = 16;

  /** The array never has more places. */
  private static final int LARGEST_ARRAY = 1 << 26;

  private static final int LARGEST_NODES = 1 << 26;

  private static final @Nullable Object[] NO_PLACES = {};

  /** One node without a key: who has no nodes needs no special case when looking one up. */
  private static final @Nullable Object[] NO_NODES = {null, null};

  private static final int[] NO_CHAINS = {-1};

  private final Budget budget;
  private final int name;

  /** The values of the keys 1 to its length. */
  private @Nullable Object[] array = NO_PLACES;

  /** Keys at even places, their values behind them. */
  private @Nullable Object[] nodes = NO_NODES;

  /** For each node the next one of its chain, or -1. */
  private int[] chains = NO_CHAINS;

  /** Nodes from here on are taken or were passed over. */
  private int freeBelow;

  private @Nullable LuaTable metatable;
  private boolean readOnly;
  private int census;

  /** An empty table. */
  public LuaTable(Budget budget) {
    this(budget, 0, 0);
  }

  /** An empty table with room for so many keys 1, 2, 3 …, and for so many others. */
  public LuaTable(Budget budget, int arraySize, int nodeCount) {
    this.budget = budget;
    budget.bytes(OVERHEAD_BYTES);
    name = budget.nextName();
    if (arraySize > 0) {
      payForPlaces(arraySize);
      array = new Object[arraySize];
    }
    if (nodeCount > 0) {
      makeNodes(nodeCount);
    }
  }

  /** A copy for another call: what is shared between calls is copied where it must change. */
  public LuaTable copy(Budget payer) {
    LuaTable copy = new LuaTable(payer);
    copy.become(this);
    return copy;
  }

  /** Drops what it has for the content, the order and the metatable of another. */
  public void become(LuaTable other) {
    budget.bytes(other.footprint() - OVERHEAD_BYTES);
    array = other.array.clone();
    nodes = other.nodes == NO_NODES ? NO_NODES : other.nodes.clone();
    chains = other.chains.clone();
    freeBelow = other.freeBelow;
    metatable = other.metatable;
  }

  @Override
  public int name() {
    return name;
  }

  /** The metatable, or null. */
  public @Nullable LuaTable metatable() {
    return metatable;
  }

  /** Gives it a metatable, or takes it away. */
  public void metatable(@Nullable LuaTable table) {
    metatable = table;
  }

  /** Whether scripts may not change it: all that calls share is so. */
  public boolean isReadOnly() {
    return readOnly;
  }

  /** From now on scripts may not change it; who makes it may, until he gives it away. */
  public LuaTable readOnly(boolean on) {
    readOnly = on;
    return this;
  }

  /** Whether setting a key is all that there is to it: scripts may, and no metatable has a say. */
  public boolean isPlain() {
    return metatable == null && !readOnly;
  }

  /** What it costs, for the census. */
  public long footprint() {
    return OVERHEAD_BYTES
        + (long) array.length * PLACE_BYTES
        + (nodes == NO_NODES ? 0 : (long) chains.length * NODE_BYTES);
  }

  /** Whether this census, a positive number, sees it for the first time. */
  public boolean isNewTo(int number) {
    boolean first = census != number;
    census = number;
    return first;
  }

  // ---- looking up

  /** The value of any key, or nil; metatables have no say. */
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

  /** The value of a string key, or nil. */
  public @Nullable Object get(LuaString key) {
    @Nullable Object[] all = nodes;
    int node = mainPlace(key);
    do {
      Object there = all[2 * node];
      if (there == key || (there instanceof LuaString text && text.sameAs(key))) {
        return all[2 * node + 1];
      }
      node = following(node);
    } while (node >= 0);
    return null;
  }

  /** The value of a number, or nil. */
  public @Nullable Object get(double key) {
    int whole = (int) key;
    if (whole == key) {
      return get(whole);
    }
    int node = nodeOf(key);
    return node < 0 ? null : nodes[2 * node + 1];
  }

  /** The value of a whole number, or nil. */
  public @Nullable Object get(int key) {
    int place = key - 1;
    if (place >= 0 && place < array.length) {
      return array[place];
    }
    int node = nodes == NO_NODES ? -1 : nodeOf((double) key);
    return node < 0 ? null : nodes[2 * node + 1];
  }

  private int nodeOf(double key) {
    int node = mainPlace(key);
    do {
      if (nodes[2 * node] instanceof Double number && number.doubleValue() == key) {
        return node;
      }
      node = following(node);
    } while (node >= 0);
    return -1;
  }

  private int nodeOf(LuaString key) {
    int node = mainPlace(key);
    do {
      Object there = nodes[2 * node];
      if (there == key || (there instanceof LuaString text && text.sameAs(key))) {
        return node;
      }
      node = following(node);
    } while (node >= 0);
    return -1;
  }

  private int nodeOfOther(Object key) {
    int node = mainPlace(key);
    do {
      if (nodes[2 * node] == key) {
        return node;
      }
      node = following(node);
    } while (node >= 0);
    return -1;
  }

  /** The next node of a chain. Chosen keys can make a chain as long as the table. */
  private int following(int node) {
    budget.overhead(1);
    return chains[node];
  }

  private int nodeOfAny(Object key) {
    return key instanceof LuaString text
        ? nodeOf(text)
        : key instanceof Double number ? nodeOf(number) : nodeOfOther(key);
  }

  // ---- changing

  /**
   * Sets any key, also to nil. Metatables have no say.
   *
   * @throws LuaError if the key is nil or no number
   */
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

  /** Sets a string key. */
  public void put(LuaString key, @Nullable Object value) {
    int node = nodeOf(key);
    if (node < 0) {
      node = insert(key);
    }
    nodes[2 * node + 1] = value;
  }

  /**
   * Sets a number.
   *
   * @throws LuaError if it is none
   */
  public void put(double key, @Nullable Object value) {
    int whole = (int) key;
    if (whole == key) {
      put(whole, value);
      return;
    }
    if (Double.isNaN(key)) {
      throw new LuaError("table index is NaN");
    }
    putBesideArray(key, value);
  }

  /** Sets a whole number. */
  public void put(int key, @Nullable Object value) {
    int place = key - 1;
    if (place >= 0 && place < array.length) {
      array[place] = value;
    } else {
      putBesideArray(key, value);
    }
  }

  private void putBesideArray(double key, @Nullable Object value) {
    int node = nodeOf(key);
    if (node < 0) {
      node = insert(Values.box(key));
      if (node < 0) {
        array[-node - 1] = value; // everything was laid out anew, and the array has it now
        return;
      }
    }
    nodes[2 * node + 1] = value;
  }

  /**
   * Finds a node for a key that has none.
   *
   * @return the node; or -(its place in the array) - 1 for a whole number that the array took over
   */
  private int insert(Object key) {
    int main = mainPlace(key);
    if (nodes == NO_NODES || nodes[2 * main + 1] != null) {
      int free = freeNode();
      if (free < 0) {
        layOutAnew(key);
        int place = arrayPlace(key);
        return place >= 0 && place < array.length ? -place - 1 : insert(key);
      }
      int rightful = mainPlace(nodes[2 * main]);
      if (rightful == main) {
        chains[free] = chains[main];
        chains[main] = free;
        main = free;
      } else {
        int before = rightful;
        while (chains[before] != main) {
          before = following(before);
        }
        chains[before] = free;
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

  private int mainPlace(@Nullable Object key) {
    int last = chains.length - 1;
    return switch (key) {
      case LuaString text -> mainPlace(text);
      case Double number -> mainPlace(number.doubleValue());
      case Boolean truth -> (truth ? 1 : 0) & last;
      case Named named -> Integer.remainderUnsigned(named.name() * 32, last | 1);
      case null, default -> 0;
    };
  }

  private int mainPlace(LuaString text) {
    payForCacheMisses();
    return text.hash() & (chains.length - 1);
  }

  private void payForCacheMisses() {
    if (chains.length > CACHED_NODES) {
      budget.overhead(CACHE_MISS_STEPS);
    }
  }

  private int mainPlace(double number) {
    payForCacheMisses();
    if (number == 0) {
      return 0;
    }
    long bits = Double.doubleToLongBits(number);
    return Integer.remainderUnsigned((int) bits + (int) (bits >>> 32), (chains.length - 1) | 1);
  }

  /** The place in an array, whatever its size, or -1 for a key that no array takes. */
  private static int arrayPlace(@Nullable Object key) {
    if (key instanceof Double number) {
      int whole = (int) number.doubleValue();
      if (whole == number && whole >= 1 && whole <= LARGEST_ARRAY) {
        return whole - 1;
      }
    }
    return -1;
  }

  // ---- the layout

  /** Finds new sizes for all keys that have values, and for one more. */
  private void layOutAnew(Object newKey) {
    budget.steps((array.length + chains.length) / 4 + 1);
    int[] slices = new int[28]; // how many keys lie above 2^(i-1), up to 2^i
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
    int inside = 0;
    int seen = 0;
    for (int i = 0; i < slices.length && (1L << i) / 2 < candidates; i++) {
      seen += slices[i];
      if (slices[i] > 0 && seen > (1 << i) / 2) {
        size = 1 << i;
        inside = seen;
      }
    }
    resize(size, keys - inside);
  }

  private int countArray(int[] slices) {
    int all = 0;
    int place = 0;
    for (int i = 0; place < array.length; i++) {
      int end = Math.min(array.length, 1 << i);
      int count = 0;
      for (; place < end; place++) {
        if (array[place] != null) {
          count++;
        }
      }
      slices[i] += count;
      all += count;
    }
    return all;
  }

  private static int countKey(@Nullable Object key, int[] slices) {
    int place = arrayPlace(key);
    if (place < 0) {
      return 0;
    }
    slices[32 - Integer.numberOfLeadingZeros(place)]++;
    return 1;
  }

  /** Gives array and nodes these sizes, and each key its place. */
  private void resize(int arraySize, int nodeCount) {
    @Nullable Object[] oldArray = array;
    @Nullable Object[] oldNodes = nodes;
    if (arraySize > oldArray.length) {
      payForPlaces(arraySize);
    }
    if (arraySize != oldArray.length) {
      array = Arrays.copyOf(oldArray, arraySize);
    }
    makeNodes(nodeCount);
    for (int place = arraySize; place < oldArray.length; place++) {
      if (oldArray[place] != null) {
        put(place + 1, oldArray[place]);
      }
    }
    for (int i = oldNodes.length - 2; i >= 0; i -= 2) {
      if (oldNodes[i + 1] != null) {
        put(oldNodes[i], oldNodes[i + 1]);
      }
    }
  }

  private void makeNodes(int count) {
    if (count == 0) {
      nodes = NO_NODES;
      chains = NO_CHAINS;
      freeBelow = 0;
      return;
    }
    if (count > LARGEST_NODES) {
      throw new LuaError("table overflow");
    }
    int size = count == 1 ? 1 : Integer.highestOneBit(count - 1) << 1;
    payForNodes(size);
    nodes = new Object[2 * size];
    chains = new int[size];
    Arrays.fill(chains, -1);
    freeBelow = size;
  }

  private void payForPlaces(int count) {
    budget.steps(count / 8);
    budget.bytes((long) count * PLACE_BYTES);
  }

  private void payForNodes(int count) {
    budget.steps(count / 4);
    budget.bytes((long) count * NODE_BYTES);
  }

  /** Makes sure that the keys 1 to {@code count} lie in the array: a constructor knows its size. */
  public void arrayFor(int count) {
    if (count > array.length) {
      resize(count, nodes == NO_NODES ? 0 : chains.length);
    }
  }

  // ---- length and order

  /**
   * What {@code #} answers: a whole number n where n has a value and n + 1 has none; which one, if
   * there are several, follows from the layout. It halves the array where that ends in nil; else it
   * doubles n among the nodes until there is none, and halves the gap.
   */
  public int length() {
    int size = array.length;
    if (size > 0 && array[size - 1] == null) {
      return halve(0, size);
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
        return countUp();
      }
    }
    return halve(from, (int) to);
  }

  /** The end between a number with a value (or zero) and one without. */
  private int halve(int from, int to) {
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
    budget.overhead(halvings / 4);
    return low;
  }

  /** A table made to mislead: numbers are tried one by one. */
  private int countUp() {
    int n = 1;
    while (get(n) != null) {
      budget.steps(1);
      n++;
    }
    return n - 1;
  }

  /** A place of the walk through all keys. It begins at -1 and ends at -1. */
  public int next(int place) {
    int at = place + 1;
    int from = at;
    while (at < array.length) {
      if (array[at] != null) {
        payForPassing(at - from);
        return at;
      }
      at++;
    }
    for (int node = at - array.length; node < chains.length; node++) {
      if (nodes[2 * node + 1] != null) {
        payForPassing(array.length + node - from);
        return array.length + node;
      }
    }
    payForPassing(array.length + chains.length - from);
    return -1;
  }

  private void payForPassing(int emptyPlaces) {
    if (emptyPlaces > 8) {
      budget.steps(emptyPlaces / 8);
    }
  }

  /** The key at a place that {@link #next} has answered. */
  public Object keyAt(int place) {
    return place < array.length
        ? Values.box(place + 1)
        : Objects.requireNonNull(nodes[2 * (place - array.length)]);
  }

  /** Whether this key lies at a place, which may be any number. */
  public boolean isAt(int place, Object key) {
    if (place < 0 || place >= array.length + nodes.length / 2) {
      return false;
    }
    return place < array.length
        ? key instanceof Double number && number.doubleValue() == place + 1
        : nodes[2 * (place - array.length)] == key;
  }

  /** The value at a place that {@link #next} has answered. */
  public @Nullable Object valueAt(int place) {
    return place < array.length ? array[place] : nodes[2 * (place - array.length) + 1];
  }

  /**
   * The place of a key, from which {@link #next} goes on; -1 for nil, the beginning.
   *
   * @throws LuaError if there is no such key
   */
  public int placeOf(@Nullable Object key) {
    if (key == null) {
      return -1;
    }
    int place = arrayPlace(key);
    if (place >= 0 && place < array.length) {
      return place;
    }
    int node = nodeOfAny(key);
    if (node < 0) {
      throw new LuaError("invalid key to 'next'");
    }
    return array.length + node;
  }
}
