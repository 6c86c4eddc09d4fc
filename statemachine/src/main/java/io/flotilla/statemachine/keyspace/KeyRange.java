package io.flotilla.statemachine.keyspace;

import static io.flotilla.statemachine.keyspace.RecordPages.NO_ADDRESS;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A run of keys in one slot whose hashes share their top bits, sorted by unsigned hash and then by
 * key. A small key takes no object of its own (decision 0036).
 *
 * <pre>
 *   index      [ top 38 bits of the hash | 3 walk marks | address in the pages ] …    sorted, dense
 *   unpacked   parallel array, once a key does not fit in a page
 *   dueTimes   parallel array, once a key or field has a TTL
 * </pre>
 *
 * <p>The order depends only on the keys and not on history, as SCAN's cursor requires. Keys whose
 * stored hash bits are equal are hashed again to order them. Lookups use interpolation search:
 * SipHash is uniform, so the first guess is at most a few positions off.
 *
 * <p>As an {@link Expirable}, the range has the earliest of its due times.
 */
final class KeyRange implements Expirable {
  /**
   * A range splits in two at this size, which is small enough to encode or compact in a fraction of
   * a millisecond.
   */
  static final int MAX_KEYS = 512;

  private static final int MIN_CAPACITY = 2;
  private static final int HASH_SHIFT = RecordPages.ADDRESS_BITS + KeyspaceWalk.MAX_WALKS;

  /** A range that is being loaded in order is not uniform, so a guess can be far too low. */
  private static final int SEARCH_STRIDE = 8;

  /** The positions in one cache line of the index. */
  private static final int LINE_KEYS = 8;

  /** In a larger range, the first guess is so far off that a second one is faster than a scan. */
  private static final int ONE_GUESS_KEYS = 32;

  /** This object, and its place among the ranges that expire. */
  private static final int OBJECT_BYTES = 80;

  final TableHeap heap;

  /** The part of that which is this range's objects, arrays and pages. */
  private int countedBytes;

  private long[] index;
  final RecordPages pages;
  private @Nullable UnpackedKey @Nullable [] unpacked;
  private long @Nullable [] dueTimes;
  int size;

  /** The number of keys with a due time. */
  int expiring;

  private long firstDueMillis;
  private int heapIndex = NOT_IN_HEAP;

  /** The number of top bits that all hashes here share. */
  final int depth;

  /** Those bits, right-aligned. */
  final int prefix;

  // For each walk index, the number of the last walk that has visited this range or does not need
  // to. It is negated if that walk has visited only the marked keys.
  private int lastWalk0;
  private int lastWalk1;
  private int lastWalk2;

  /** Creates an empty range that no walk up to this number needs to visit. */
  KeyRange(int depth, int prefix, int lastWalk, TableHeap heap) {
    this(depth, prefix, lastWalk, new long[MIN_CAPACITY], new RecordPages(), heap);
    recount();
  }

  private KeyRange(
      int depth, int prefix, int lastWalk, long[] index, RecordPages pages, TableHeap heap) {
    this.heap = heap;
    this.depth = depth;
    this.prefix = prefix;
    this.lastWalk0 = lastWalk;
    this.lastWalk1 = lastWalk;
    this.lastWalk2 = lastWalk;
    this.index = index;
    this.pages = pages;
  }

  // ---------------------------------------------------------------- lookup

  /** Returns the position of the key, or −1. */
  int find(long hash, byte[] key) {
    for (int i = firstCandidate(hash); isCandidate(i, hash); i++) {
      int address = address(i);
      if (address == NO_ADDRESS
          ? Arrays.equals(at(i).key(), key)
          : PackedRecord.hasKey(pages.page(address), RecordPages.offset(address), key)) {
        return i;
      }
    }
    return -1;
  }

  /** Returns the first position that does not sort before this hash and key. */
  int firstAtLeast(long hash, byte[] key, SipHash function) {
    int position = firstCandidate(hash);
    for (; isCandidate(position, hash); position++) {
      byte[] other = at(position).key();
      int order = Long.compareUnsigned(function.hash(other), hash);
      if (order > 0 || (order == 0 && Arrays.compareUnsigned(other, key) >= 0)) {
        break;
      }
    }
    return position;
  }

  /** Returns the first position whose stored hash bits are at least those of this hash. */
  int firstCandidate(long hash) {
    long bits = hash >>> HASH_SHIFT;
    int i = guess(hash);
    if (size > ONE_GUESS_KEYS) {
      long distance = bits - (index[i] >>> HASH_SHIFT);
      i = Math.clamp(i + ((distance * size) >> (Long.SIZE - HASH_SHIFT - depth)), 0, size - 1);
    }
    while (i > 0 && index[i - 1] >>> HASH_SHIFT >= bits) {
      i--;
    }
    for (int near = i + 2 * SEARCH_STRIDE; i < size && index[i] >>> HASH_SHIFT < bits; i++) {
      if (i == near && index[size - 1] >>> HASH_SHIFT < bits) {
        return size;
      }
      while (i >= near
          && i + SEARCH_STRIDE < size
          && index[i + SEARCH_STRIDE] >>> HASH_SHIFT < bits) {
        i += SEARCH_STRIDE;
      }
    }
    return i;
  }

  /** Like {@link #firstCandidate}, for a hash that does not sort before this position. */
  int nextCandidate(int from, long hash) {
    int i = from;
    while (i < size && index[i] >>> HASH_SHIFT < hash >>> HASH_SHIFT) {
      i++;
    }
    return i;
  }

  /** Whether there is a key at this position that may have this hash. */
  boolean isCandidate(int position, long hash) {
    return position < size && (index[position] ^ hash) >>> HASH_SHIFT == 0;
  }

  /** Returns the position that a hash would have if the hashes were evenly distributed. */
  int guess(long hash) {
    // the 32 bits below the shared prefix, as a fraction of the size
    return (int) ((((hash << depth) >>> 32) * size) >>> 32);
  }

  /**
   * Loads the part of the index that a search from this guess probably reads into the CPU cache,
   * and returns a number from it.
   */
  int prefetchAround(int guess) {
    long before = index[Math.max(0, guess - LINE_KEYS)];
    long after = index[Math.min(index.length - 1, guess + LINE_KEYS)];
    return (int) (before + index[guess] + after);
  }

  KeyEntry at(int position) {
    return new KeyEntry(this, position);
  }

  /** The address of a key's record, or {@link RecordPages#NO_ADDRESS} if it is not packed. */
  int address(int position) {
    return (int) index[position] & NO_ADDRESS;
  }

  @Nullable UnpackedKey unpacked(int position) {
    return unpacked == null ? null : unpacked[position];
  }

  // ---------------------------------------------------------------- changes

  /** Makes room for a key without a due time. The caller must store it in the returned entry. */
  KeyEntry insert(int position, long hash) {
    if (size == index.length) {
      setCapacity(2 * size);
    }
    shift(position, position + 1);
    clear(position);
    index[position] = (hash & (-1L << HASH_SHIFT)) | NO_ADDRESS;
    return at(position);
  }

  /** Removes a key that has no due time. */
  void delete(int position, PagePool pool) {
    release(position);
    shift(position + 1, position);
    clear(size);
    shrink(pool);
  }

  /** Makes room in the index for this many more keys. */
  void reserve(int keys) {
    if (size + keys > index.length) {
      setCapacity(capacityFor(size + keys));
    }
  }

  /**
   * Gives a key a record of this length, which the caller must write at once.
   *
   * @param upcomingBytes the length of the records that are known to follow
   */
  void resizeRecord(int position, int length, int upcomingBytes, PagePool pool) {
    int surplus = recordLength(position) - length;
    if (surplus > 0) {
      pages.free(address(position) + length, surplus);
      if (!pages.needsCompaction(0)) {
        return;
      }
      pages.free(address(position), length);
      setAddress(position, NO_ADDRESS);
    }
    release(position);
    if (pages.needsCompaction(length + upcomingBytes)) {
      compact(length, pool);
    }
    setAddress(position, pages.allocate(length, upcomingBytes, pool));
    recount();
  }

  /** Replaces a key's record. */
  void setUnpacked(int position, UnpackedKey key, PagePool pool) {
    release(position);
    if (unpacked == null) {
      unpacked = new UnpackedKey[index.length];
    }
    unpacked[position] = key;
    key.countIn(heap, 1);
    if (pages.needsCompaction(0)) {
      compact(0, pool);
    }
    recount();
  }

  private void release(int position) {
    if (address(position) != NO_ADDRESS) {
      pages.free(address(position), recordLength(position));
      setAddress(position, NO_ADDRESS);
    } else if (unpacked != null && unpacked[position] != null) {
      unpacked[position].countIn(heap, -1);
      unpacked[position] = null;
    }
  }

  /** Reports what the arrays and pages have gained or lost. */
  private void recount() {
    long longsBytes = HeapTally.arrayBytes((long) Long.BYTES * index.length);
    long bytes =
        OBJECT_BYTES
            + pages.heapBytes()
            + (dueTimes == null ? longsBytes : 2 * longsBytes)
            + (unpacked == null
                ? 0
                : HeapTally.arrayBytes((long) HeapTally.REFERENCE_BYTES * index.length));
    if (bytes != countedBytes) { // accessing the table is a likely cache miss
      heap.add(bytes - countedBytes);
      countedBytes = Math.toIntExact(bytes);
    }
  }

  /** Releases the heap of an empty range that has left its table. */
  void discard() {
    assert size == 0 : size;
    heap.add(-countedBytes);
  }

  private void setAddress(int position, int address) {
    index[position] = (index[position] & ~(long) NO_ADDRESS) | address;
  }

  private int recordLength(int position) {
    int address = address(position);
    return address == NO_ADDRESS
        ? 0
        : PackedRecord.length(pages.page(address), RecordPages.offset(address));
  }

  private void shift(int from, int to) {
    System.arraycopy(index, from, index, to, size - from);
    if (unpacked != null) {
      System.arraycopy(unpacked, from, unpacked, to, size - from);
    }
    if (dueTimes != null) {
      System.arraycopy(dueTimes, from, dueTimes, to, size - from);
    }
    size += to - from;
  }

  private void clear(int position) {
    if (unpacked != null) {
      unpacked[position] = null;
    }
    if (dueTimes != null) {
      dueTimes[position] = NEVER;
    }
  }

  private void shrink(PagePool pool) {
    if (size < index.length / 3) {
      setCapacity(capacityFor(size));
    }
    if (pages.needsCompaction(0)) {
      compact(0, pool);
    }
    recount();
  }

  /** A power of two, so that the half of a split range never reallocates before it splits again. */
  private static int capacityFor(int keys) {
    int withRoom = 2 * Integer.highestOneBit(keys + keys / 4);
    return Math.max(keys, Math.clamp(withRoom, MIN_CAPACITY, MAX_KEYS));
  }

  private void setCapacity(int capacity) {
    index = Arrays.copyOf(index, capacity);
    unpacked = unpacked == null ? null : Arrays.copyOf(unpacked, capacity);
    dueTimes = dueTimes == null || expiring == 0 ? null : Arrays.copyOf(dueTimes, capacity);
  }

  /** Rewrites the records into the same pages, in order and without gaps. */
  private void compact(int upcomingBytes, PagePool pool) {
    byte[] buffer = pool.buffer(pages.liveBytes());
    int end = 0;
    for (int i = 0; i < size; i++) {
      int length = recordLength(i);
      if (length > 0) {
        int address = address(i);
        System.arraycopy(pages.page(address), RecordPages.offset(address), buffer, end, length);
        end += length;
      }
    }
    pages.rewind();
    for (int i = 0, at = 0; i < size; i++) {
      if (address(i) != NO_ADDRESS) {
        at += copyRecord(buffer, at, end - at, i, pool);
      }
    }
    pages.trim(upcomingBytes, pool);
  }

  /** Stores a copy of the first of {@code totalBytes} of records, and returns its length. */
  private int copyRecord(byte[] source, int at, int totalBytes, int position, PagePool pool) {
    int length = PackedRecord.length(source, at);
    int address = pages.allocate(length, totalBytes - length, pool);
    System.arraycopy(source, at, pages.page(address), RecordPages.offset(address), length);
    setAddress(position, address);
    return length;
  }

  // ---------------------------------------------------------------- splitting and merging

  /** Returns a range with another prefix that takes over the keys. This one must not be read. */
  KeyRange withPrefix(int newDepth, int newPrefix, int lastWalk) {
    KeyRange successor = new KeyRange(newDepth, newPrefix, lastWalk, index, pages, heap);
    successor.countedBytes = countedBytes;
    successor.unpacked = unpacked;
    successor.dueTimes = dueTimes;
    successor.size = size;
    successor.expiring = expiring;
    return successor;
  }

  /** The position of the first key whose hash continues the prefix with a 1. */
  int middle() {
    return firstCandidate((prefix * 2L + 1) << (63 - depth));
  }

  /** Moves the keys from this position on to the end of another range. */
  void moveTail(int from, KeyRange to, PagePool pool) {
    to.reserve(size - from);
    int bytes = 0;
    for (int i = from; i < size; i++) {
      bytes += recordLength(i);
    }
    for (int i = from; i < size; i++) {
      int position = to.insert(to.size, index[i]).position;
      UnpackedKey key = unpacked(i);
      if (key == null) {
        int address = address(i);
        bytes -=
            to.copyRecord(pages.page(address), RecordPages.offset(address), bytes, position, pool);
      } else {
        to.setUnpacked(position, key, pool);
      }
      to.dueMillis(position, dueMillis(i));
      dueMillis(i, NEVER);
      release(i);
    }
    size = from;
    shrink(pool);
    to.recount();
  }

  // ---------------------------------------------------------------- expiration

  /** The earliest expiration time of a key and its hash fields, or {@link #NEVER}. */
  long dueMillis(int position) {
    return dueTimes == null ? NEVER : dueTimes[position];
  }

  void dueMillis(int position, long millis) {
    long old = dueMillis(position);
    if (millis != old) {
      if (dueTimes == null) {
        dueTimes = new long[index.length];
        Arrays.fill(dueTimes, NEVER);
        recount();
      }
      dueTimes[position] = millis;
      expiring += (millis == NEVER ? 0 : 1) - (old == NEVER ? 0 : 1);
    }
  }

  /** Finds the earliest due time. There must be one, and none before {@code lowerBound}. */
  long scanFirstDueMillis(long lowerBound) {
    long first = Long.MAX_VALUE;
    for (int i = 0; i < size && first > lowerBound; i++) {
      long due = dueMillis(i);
      if (due < first && due != NEVER) {
        first = due;
      }
    }
    return first;
  }

  @Override
  public long expiresAtMillis() {
    return firstDueMillis;
  }

  @Override
  public void expiresAtMillis(long millis) {
    firstDueMillis = millis;
  }

  @Override
  public int heapIndex() {
    return heapIndex;
  }

  @Override
  public void heapIndex(int newIndex) {
    heapIndex = newIndex;
  }

  // ---------------------------------------------------------------- walks

  /** Whether this walk has visited the whole range or does not need to. */
  boolean visitedBy(KeyspaceWalk walk) {
    return lastWalk(walk) >= walk.number;
  }

  /** Marks the whole range as visited by this walk. */
  void visit(KeyspaceWalk walk) {
    lastWalk(walk, walk.number);
  }

  /** Whether a walk that has not visited the whole range must skip this key. */
  boolean isMarked(int position, KeyspaceWalk walk) {
    return lastWalk(walk) == -walk.number && (index[position] & markOf(walk)) != 0;
  }

  /** Makes a walk that has not visited the whole range skip this key. */
  void mark(int position, KeyspaceWalk walk) {
    long mark = markOf(walk);
    if (lastWalk(walk) != -walk.number) {
      lastWalk(walk, -walk.number);
      for (int i = 0; i < size; i++) {
        index[i] &= ~mark; // left by an earlier walk
      }
    }
    index[position] |= mark;
  }

  private static long markOf(KeyspaceWalk walk) {
    return 1L << (RecordPages.ADDRESS_BITS + walk.walkIndex);
  }

  private int lastWalk(KeyspaceWalk walk) {
    return walk.walkIndex == 0 ? lastWalk0 : walk.walkIndex == 1 ? lastWalk1 : lastWalk2;
  }

  private void lastWalk(KeyspaceWalk walk, int number) {
    switch (walk.walkIndex) {
      case 0 -> lastWalk0 = number;
      case 1 -> lastWalk1 = number;
      default -> lastWalk2 = number;
    }
  }
}
