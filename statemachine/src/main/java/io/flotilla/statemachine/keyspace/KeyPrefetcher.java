package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import org.jspecify.annotations.Nullable;

/**
 * Prefetches the keys of upcoming commands as a group.
 *
 * <p>Finding a key takes four dependent loads: its range, the range's arrays, the entry, and the
 * entry's key; the value is a fifth. When the keys do not fit in the CPU caches, each load stalls
 * for about a hundred nanoseconds. Doing one stage at a time for a whole group makes the loads of a
 * stage independent, so their stalls overlap. Each stage is short because a CPU only executes a few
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

  /** The same for entries and keys, which often span two cache lines. */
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

  /** Prefetches all keys. Returns how many exist, which may be inexact if hashes collide. */
  int prefetch(Keyspace keyspace, SipHash hash) {
    for (int i = 0; i < size; i++) {
      slots[i] = HashSlot.of(keys[i]);
      hashes[i] = hash.hash(keys[i]);
    }
    @Nullable KeyRange[] ranges = new KeyRange[size];
    for (int i = 0; i < size; i++) {
      ranges[i] = keyspace.maybeRange(slots[i], hashes[i]);
    }
    int[] guesses = new int[size];
    for (int i = 0; i < size; i++) {
      KeyRange range = ranges[i];
      if (range != null) {
        guesses[i] = range.guess(hashes[i]);
      }
    }
    long[] near = new long[size];
    @Nullable KeyEntry[] entries = new KeyEntry[size];
    for (int i = 0; i < size; i++) {
      KeyRange range = ranges[i];
      if (range != null) {
        near[i] = range.hashes[guesses[i]];
        entries[i] = range.entries[guesses[i]];
      }
    }
    for (int i = 0; i < size; i++) {
      KeyRange range = ranges[i];
      if (range != null && (entries[i] == null || near[i] != hashes[i])) {
        entries[i] = range.maybeAt(hashes[i]);
      }
    }
    int ends = 0;
    byte[] @Nullable [] found = new byte[size][];
    for (int i = 0; i < size; i++) {
      KeyEntry entry = entries[i];
      if (entry != null) {
        found[i] = entry.key;
        ends += entry.accessBits;
      }
    }
    int present = 0;
    int sum = 0;
    for (int i = 0; i < size; i++) {
      byte[] key = found[i];
      KeyEntry entry = entries[i];
      if (key != null && entry != null && key.length == keys[i].length) {
        present++;
        ends += key.length > 0 ? key[key.length - 1] : 0;
        sum += entry.touch();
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
