package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import org.jspecify.annotations.Nullable;

/**
 * Prefetches the keys of upcoming commands as a group.
 *
 * <p>Finding a key takes several dependent loads: its range, the range's index, the page, and both
 * ends of the record. When the keys do not fit in the CPU caches, each load stalls for about a
 * hundred nanoseconds. Doing one stage at a time for a whole group makes the loads of a stage
 * independent, so their stalls overlap. Each stage is short because a CPU only executes a few
 * hundred instructions ahead; a stage that also hashed its key would barely overlap.
 *
 * <p>Prefetching does not affect results: each command does its own lookup and finds the data in
 * the CPU caches. Only each key's slot and hash are retained, and they depend on the key alone. The
 * arrays are allocated per group and so are in the young generation, where storing a reference
 * needs no GC memory fence, which would serialize the loads.
 *
 * <p>Source: group prefetching, Chen, Ailamaki, Gibbons, Mowry, "Improving Hash Join Performance
 * through Prefetching", 2004.
 */
final class KeyPrefetcher {
  private final byte[][] keys;
  private final int[] slots;
  private final long[] hashes;
  private int size;

  /** Sum of the bytes loaded from values, stored so that the loads are not optimized away. */
  private int touched;

  /** The same for the other loads. */
  int otherEnds;

  /** Index of the first key that has not been looked up yet. */
  private int next;

  /** Creates a prefetcher for up to this many keys. */
  KeyPrefetcher(int capacity) {
    keys = new byte[capacity][];
    slots = new int[capacity];
    hashes = new long[capacity];
  }

  void add(byte[] key) {
    keys[size++] = key;
  }

  /** Prefetches all keys. Returns how many are packed, which may be inexact if hashes collide. */
  int prefetch(Keyspace keyspace, SipHash hash) {
    for (int i = 0; i < size; i++) {
      slots[i] = HashSlot.of(keys[i]);
      hashes[i] = hash.hash(keys[i]);
    }
    @Nullable KeyRange[] ranges = new KeyRange[size];
    for (int i = 0; i < size; i++) {
      ranges[i] = keyspace.maybeRange(slots[i], hashes[i]);
    }
    int[] positions = new int[size];
    for (int i = 0; i < size; i++) {
      KeyRange range = ranges[i];
      if (range != null) {
        positions[i] = range.guess(hashes[i]);
      }
    }
    int ends = 0;
    for (int i = 0; i < size; i++) {
      KeyRange range = ranges[i];
      if (range != null) {
        ends += range.prefetchAround(positions[i]) + range.pages.prefetch();
      }
    }
    byte[] @Nullable [] pages = new byte[size][];
    int[] offsets = new int[size];
    for (int i = 0; i < size; i++) {
      KeyRange range = ranges[i];
      int position = range == null ? 0 : range.firstCandidate(hashes[i]);
      if (range != null && range.isCandidate(position, hashes[i])) {
        ends += (int) range.dueMillis(position);
        int address = range.address(position);
        if (address != RecordPages.NO_ADDRESS) {
          pages[i] = range.pages.page(address);
          offsets[i] = RecordPages.offset(address);
        }
      }
    }
    int[] lengths = new int[size];
    for (int i = 0; i < size; i++) {
      byte[] page = pages[i];
      KeyRange range = ranges[i];
      if (page != null) {
        lengths[i] = PackedRecord.length(page, offsets[i]);
      } else if (range != null) {
        ends += range.pages.prefetchEnd(); // The command may create the key.
      }
    }
    int present = 0;
    int sum = 0;
    for (int i = 0; i < size; i++) {
      byte[] page = pages[i];
      if (page != null) {
        present++;
        ends += page[offsets[i] + lengths[i] / 2];
        sum += page[offsets[i] + lengths[i] - 1];
      }
    }
    touched = sum;
    otherEnds = ends;
    return present;
  }

  /** The sum of the last bytes of the strings that were found. */
  int touched() {
    return touched;
  }

  /**
   * Returns the index of this same array among the remaining keys, or −1. The next search starts
   * after it.
   */
  @SuppressWarnings("ReferenceEquality") // the same array object is the same key
  int indexOf(byte[] key) {
    for (int i = next; i < size; i++) {
      if (keys[i] == key) {
        next = i + 1;
        return i;
      }
    }
    return -1;
  }

  int slot(int index) {
    return slots[index];
  }

  long hash(int index) {
    return hashes[index];
  }
}
