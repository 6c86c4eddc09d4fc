package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.datatypes.PackedValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.List;

/**
 * Fills a keyspace that is not in use yet with the keys of a {@link KeyspaceWalk}.
 *
 * <p>A walk emits most keys in runs, one for each {@link KeyRange}. The loader builds the range of
 * a run at its final size, so it needs no searches, later splits or copies of pages. The other keys
 * belong to random ranges, and are prefetched in groups. Any order gives the same content.
 */
public final class KeyspaceLoader {
  /** A shorter run says too little about its range's prefix. */
  private static final int MIN_RUN_KEYS = 16;

  /** About as many cache misses as a CPU can overlap. */
  private static final int GROUP_KEYS = 32;

  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Key(byte[] name, Value value, long expiresAtMillis, long version) {
    /** The length of its record; 0 if it is unlikely to get one. */
    int recordBytes() {
      PackedValue packed = PackedValue.of(value);
      return packed != null && PackedRecord.fits(name, packed, 0)
          ? PackedRecord.lengthOf(name, packed)
          : 0;
    }
  }

  private final Keyspace keyspace;
  private final List<Key> pending = new ArrayList<>();
  private final long[] hashes = new long[KeyRange.MAX_KEYS];

  /** The length of the run that is being collected, or 0. */
  private int runKeys;

  /** Creates a loader, whose keys are all in the keyspace only after {@link #flush}. */
  public KeyspaceLoader(Keyspace keyspace) {
    this.keyspace = keyspace;
  }

  /** Announces that this many of the next keys are probably the sorted keys of one range. */
  public void beginRun(int keys) {
    if (keys >= MIN_RUN_KEYS && keys < KeyRange.MAX_KEYS) {
      flush();
      runKeys = keys;
    }
  }

  /** Adds a key; see {@link Keyspace#restore(byte[], Value, long, long)}. */
  public void add(byte[] key, Value value, long expiresAtMillis, long version) {
    pending.add(new Key(key, value, expiresAtMillis, version));
    if (pending.size() == (runKeys > 0 ? runKeys : GROUP_KEYS)) {
      flush();
    }
  }

  /** Stores the keys that were added. */
  public void flush() {
    if (!pending.isEmpty()) {
      restoreEach(pending.size() == runKeys ? restoreRun() : 0);
    }
    pending.clear();
    runKeys = 0;
  }

  /** Returns the number of keys restored, which is lower than the run's if it is irregular. */
  private int restoreRun() {
    int slot = HashSlot.of(pending.getFirst().name());
    int upcomingBytes = 0;
    for (int i = 0; i < runKeys; i++) {
      Key key = pending.get(i);
      hashes[i] = keyspace.hash().hash(key.name());
      if (HashSlot.of(key.name()) != slot
          || (i > 0 && Long.compareUnsigned(hashes[i - 1], hashes[i]) >= 0)) {
        return 0;
      }
      upcomingBytes += key.recordBytes();
    }
    int sharedBits = Long.numberOfLeadingZeros(hashes[0] ^ hashes[runKeys - 1]);
    int depth = Math.min(sharedBits, SlotTable.MAX_DEPTH);
    KeyRange range = keyspace.rangeForRestore(slot, hashes[0], depth);
    if (range.depth > depth || range.size + runKeys >= KeyRange.MAX_KEYS) {
      return 0;
    }
    range.reserve(runKeys);
    for (int i = 0, position = 0; i < runKeys; i++) {
      position = range.nextCandidate(position, hashes[i]);
      if (range.isCandidate(position, hashes[i])) {
        return i; // Only the keys themselves decide their order.
      }
      Key key = pending.get(i);
      upcomingBytes -= key.recordBytes();
      keyspace.restore(slot, hashes[i], range.insert(position, hashes[i]), key, upcomingBytes);
    }
    return runKeys;
  }

  private void restoreEach(int from) {
    for (int start = from; start < pending.size(); start += GROUP_KEYS) {
      List<Key> group = pending.subList(start, Math.min(start + GROUP_KEYS, pending.size()));
      byte[][] names = new byte[group.size()][];
      for (int i = 0; i < names.length; i++) {
        names[i] = group.get(i).name();
      }
      keyspace.prefetch(names, names.length);
      for (Key key : group) {
        keyspace.restore(key.name(), key.value(), key.expiresAtMillis(), key.version());
      }
    }
  }
}
