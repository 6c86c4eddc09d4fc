package io.flotilla.statemachine.keyspace;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A run of keys in one slot whose hashes share their top bits, sorted by unsigned hash and then by
 * key.
 *
 * <pre>
 *   hashes   [ 03.. | 0a.. | 0a.. | 17.. |    |    ]      sorted, dense
 *   entries  [  e0  |  e1  |  e2  |  e3  |    |    ]      parallel array
 * </pre>
 *
 * <p>The order depends only on the keys and not on history, as SCAN's cursor, digests and snapshots
 * require. Lookups use interpolation search: SipHash is uniform, so the first guess is at most a
 * few positions off. An insert moves half the run on average, at most 3 KB, which costs less than a
 * cache miss or two.
 *
 * <p>A range is also the unit of copy-on-write for walks: for each walk index, it records the last
 * walk that has visited it.
 */
final class KeyRange {
  /**
   * A range splits in two above this size, which is small enough to encode in a fraction of a
   * millisecond.
   */
  static final int MAX_KEYS = 512;

  private static final int INITIAL_CAPACITY = 4;

  long[] hashes = new long[INITIAL_CAPACITY];
  @Nullable KeyEntry[] entries = new KeyEntry[INITIAL_CAPACITY];
  int size;

  /** The number of top bits that all hashes here share. */
  final int depth;

  /** Those bits, right-aligned. */
  final int prefix;

  /**
   * For each walk index, the number of the last walk that has visited this range or does not need
   * to.
   */
  private int lastWalk0;

  private int lastWalk1;
  private int lastWalk2;

  /** Creates an empty range that no running walk needs to visit. */
  KeyRange(int depth, int prefix, int lastWalk) {
    this(depth, prefix, lastWalk, lastWalk, lastWalk);
  }

  private KeyRange(int depth, int prefix, int lastWalk0, int lastWalk1, int lastWalk2) {
    this.depth = depth;
    this.prefix = prefix;
    this.lastWalk0 = lastWalk0;
    this.lastWalk1 = lastWalk1;
    this.lastWalk2 = lastWalk2;
  }

  /** Whether this walk has visited the range or does not need to. */
  boolean visitedBy(KeyspaceWalk walk) {
    return (walk.walkIndex == 0 ? lastWalk0 : walk.walkIndex == 1 ? lastWalk1 : lastWalk2)
        >= walk.number;
  }

  /** Marks the range as visited by this walk. */
  void visit(KeyspaceWalk walk) {
    if (walk.walkIndex == 0) {
      lastWalk0 = walk.number;
    } else if (walk.walkIndex == 1) {
      lastWalk1 = walk.number;
    } else {
      lastWalk2 = walk.number;
    }
  }

  /** Returns the index of the key, or −1 − its insertion point. */
  int find(long hash, byte[] key) {
    int index = firstAtLeast(hash);
    while (index < size && hashes[index] == hash) {
      byte[] candidate = at(index).key;
      if (Arrays.equals(
          candidate, key)) { // the common case, and faster than an ordering comparison
        return index;
      }
      if (Arrays.compareUnsigned(candidate, key) > 0) {
        break;
      }
      index++;
    }
    return -1 - index;
  }

  /** Returns the first index whose hash is at least this one, compared as unsigned. */
  int firstAtLeast(long hash) {
    int index = guess(hash);
    while (index > 0 && Long.compareUnsigned(hashes[index - 1], hash) >= 0) {
      index--;
    }
    while (index < size && Long.compareUnsigned(hashes[index], hash) < 0) {
      index++;
    }
    return index;
  }

  /** Returns any entry with this hash, or null. */
  @Nullable KeyEntry maybeAt(long hash) {
    int index = firstAtLeast(hash);
    return index < size && hashes[index] == hash ? entries[index] : null;
  }

  /** Returns the index that a hash would have if the hashes were evenly distributed. */
  int guess(long hash) {
    // the 32 bits below the shared prefix, as a fraction of the size
    long fraction = depth == 0 ? hash >>> 32 : (hash << depth) >>> 32;
    return (int) ((fraction * size) >>> 32);
  }

  KeyEntry at(int index) {
    KeyEntry entry = entries[index];
    if (entry == null) {
      throw new AssertionError("range of " + size + " keys has no entry at index " + index);
    }
    return entry;
  }

  void insert(int index, long hash, KeyEntry entry) {
    if (size == hashes.length) {
      int capacity = Math.max(size + 4, size + size / 4);
      hashes = Arrays.copyOf(hashes, capacity);
      entries = Arrays.copyOf(entries, capacity);
    }
    System.arraycopy(hashes, index, hashes, index + 1, size - index);
    System.arraycopy(entries, index, entries, index + 1, size - index);
    hashes[index] = hash;
    entries[index] = entry;
    size++;
  }

  void delete(int index) {
    size--;
    System.arraycopy(hashes, index + 1, hashes, index, size - index);
    System.arraycopy(entries, index + 1, entries, index, size - index);
    entries[size] = null;
    if (hashes.length > 16 && size < hashes.length / 2) {
      hashes = Arrays.copyOf(hashes, size + size / 4);
      entries = Arrays.copyOf(entries, size + size / 4);
    }
  }

  /** Returns the half whose next bit is {@code bit} as a new range. */
  KeyRange half(int bit) {
    KeyRange half = new KeyRange(depth + 1, prefix << 1 | bit, lastWalk0, lastWalk1, lastWalk2);
    int middle = firstAtLeast((prefix * 2L + 1) << (63 - depth));
    int from = bit == 0 ? 0 : middle;
    int to = bit == 0 ? middle : size;
    half.take(this, from, to, Math.max(INITIAL_CAPACITY, (to - from) + (to - from) / 4));
    return half;
  }

  /** Merges this range with its right neighbor, which shares all prefix bits but the last. */
  KeyRange joined(KeyRange right) {
    KeyRange whole =
        new KeyRange(
            depth - 1,
            prefix >>> 1,
            Math.min(lastWalk0, right.lastWalk0),
            Math.min(lastWalk1, right.lastWalk1),
            Math.min(lastWalk2, right.lastWalk2));
    whole.take(this, 0, size, size + right.size + 4);
    System.arraycopy(right.hashes, 0, whole.hashes, size, right.size);
    System.arraycopy(right.entries, 0, whole.entries, size, right.size);
    whole.size = size + right.size;
    return whole;
  }

  private void take(KeyRange from, int first, int end, int capacity) {
    hashes = Arrays.copyOf(Arrays.copyOfRange(from.hashes, first, end), capacity);
    entries = Arrays.copyOf(Arrays.copyOfRange(from.entries, first, end), capacity);
    size = end - first;
  }
}
