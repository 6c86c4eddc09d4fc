package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one hash slot: extendible hashing over {@link KeyRange}s.
 *
 * <pre>
 *   directory (depth 2)     ranges
 *   00 ─────────────┐
 *   01 ─────────────┴────►  0… (depth 1)
 *   10 ──────────────────►  10…
 *   11 ──────────────────►  11…
 * </pre>
 *
 * <p>The directory is indexed by the top bits of the hash, so iterating over it yields the keys in
 * hash order at any size. A range that grows too large splits in two. The directory doubles only if
 * that range already uses all of its bits, and doubling copies references but no keys, so a slot
 * that holds a whole dataset (one hash tag) never stalls. Two neighbors that have become small are
 * merged. Source: Fagin, Nievergelt, Pippenger, Strong, "Extendible hashing", 1979.
 */
final class SlotTable {
  /**
   * Neighbors are merged when they hold at most this many keys together. It is well below the split
   * threshold, to avoid flapping.
   */
  private static final int JOIN_KEYS = KeyRange.MAX_KEYS / 4;

  /**
   * Maximum directory depth: 2²⁴ ranges hold more keys than fit in a heap. Ranges at this depth
   * grow past their limit instead of splitting.
   */
  static final int MAX_DEPTH = 24;

  /** This object, its {@link TableHeap}, and the smallest directory. */
  private static final int OBJECT_BYTES = 112;

  final int slot;
  final TableHeap heap;
  private KeyRange[] directory;
  private int depth;
  int size;
  int keysWithTtl;

  // Maintained by SizeCounts. The array holds pairs of a class and its number of keys.
  int firstSizeClass;
  int keysOfFirstSizeClass;
  int[] otherSizeClasses = SizeCounts.NO_CLASSES;

  /** The sum of its entries' bytes. */
  long bytes;

  /** The sum of what packing saves of them. */
  long savedBytes;

  SlotExpiryIndex.@Nullable SlotHeap expiry;

  /** Creates an empty table that no walk up to this number needs to visit. */
  SlotTable(int slot, int lastWalk, HeapTally totalHeap) {
    this.slot = slot;
    this.heap = new TableHeap(totalHeap);
    this.directory = new KeyRange[] {new KeyRange(0, 0, lastWalk, heap)};
    heap.add(OBJECT_BYTES);
  }

  KeyRange rangeOf(long hash) {
    return depth == 0 ? directory[0] : directory[(int) (hash >>> (64 - depth))];
  }

  static boolean needsSplit(KeyRange range) {
    return range.size >= KeyRange.MAX_KEYS && range.depth < MAX_DEPTH;
  }

  /** Splits a range that all walks up to this number have visited. */
  void split(KeyRange range, int lastWalk, PagePool pool) {
    if (range.depth == depth) {
      KeyRange[] wider = new KeyRange[directory.length * 2];
      for (int i = 0; i < directory.length; i++) {
        wider[2 * i] = directory[i];
        wider[2 * i + 1] = directory[i];
      }
      heap.add((long) HeapTally.REFERENCE_BYTES * directory.length);
      directory = wider;
      depth++;
    }
    KeyRange left = range.withPrefix(range.depth + 1, 2 * range.prefix, lastWalk);
    KeyRange right = new KeyRange(range.depth + 1, 2 * range.prefix + 1, lastWalk, heap);
    left.moveTail(range.middle(), right, pool);
    retire(range);
    for (KeyRange half : List.of(left, right)) {
      install(half);
      if (needsSplit(half)) {
        split(half, lastWalk, pool);
      }
    }
  }

  /**
   * Returns the range that this one can be merged with after a deletion, or the range itself if
   * there is none.
   */
  KeyRange maybeBuddy(KeyRange range) {
    if (range.depth == 0 || range.size > JOIN_KEYS / 2) {
      return range;
    }
    int buddyPrefix = range.prefix ^ 1;
    KeyRange buddy = directory[buddyPrefix << (depth - range.depth)];
    return buddy.depth == range.depth && buddy.size + range.size <= JOIN_KEYS ? buddy : range;
  }

  /** Merges two neighbors that all walks up to this number have visited. */
  void join(KeyRange one, KeyRange other, int lastWalk, PagePool pool) {
    KeyRange left = one.prefix < other.prefix ? one : other;
    KeyRange right = one.prefix < other.prefix ? other : one;
    KeyRange whole = left.withPrefix(left.depth - 1, left.prefix >>> 1, lastWalk);
    right.moveTail(0, whole, pool);
    right.discard();
    retire(left);
    retire(right);
    install(whole);
  }

  private void retire(KeyRange range) {
    if (expiry != null) {
      expiry.heap.cancel(range);
    }
  }

  private void install(KeyRange range) {
    if (expiry != null && range.expiring > 0) {
      expiry.heap.schedule(range, range.scanFirstDueMillis(Long.MIN_VALUE));
    }
    int shift = depth - range.depth;
    Arrays.fill(directory, range.prefix << shift, (range.prefix + 1) << shift, range);
  }

  /** The range that follows in hash order, or null after the last. */
  @Nullable KeyRange after(KeyRange range) {
    int next = (range.prefix + 1) << (depth - range.depth);
    return next < directory.length ? directory[next] : null;
  }

  KeyRange first() {
    return directory[0];
  }
}
