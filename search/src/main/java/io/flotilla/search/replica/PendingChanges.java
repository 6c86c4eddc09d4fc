package io.flotilla.search.replica;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.stream.IntStream;

/**
 * The keys and slots in which an index may differ from the keyspace. A key that exceeds the memory
 * limit makes its whole slot dirty. Initially all slots are dirty.
 *
 * <p>Thread-safe.
 */
final class PendingChanges {
  /** A linked hash entry, a buffer and an array header. */
  static final int KEY_OVERHEAD_BYTES = 120;

  /** The result of {@link #addKey} if the key's slot has become dirty instead. */
  static final int OVERFLOW = -1;

  /** A set that has held more keys is replaced once it is empty, because it never shrinks. */
  private static final int RETAINED_KEYS = 8;

  private final IndexerMemory memory;
  private SequencedSet<ByteBuffer> keys = new LinkedHashSet<>();
  private boolean hasGrown;
  private SlotSet slots = SlotSet.ALL;
  private long keyBytes;
  private volatile int keyCount;
  private volatile boolean overflowed;

  PendingChanges(IndexerMemory memory) {
    this.memory = memory;
  }

  /** Returns the new number of dirty keys, {@link #OVERFLOW}, or 0 if the key was dirty. */
  synchronized int addKey(byte[] key) {
    if (!slots.isEmpty() && slots.has(HashSlot.of(key))) {
      return 0;
    }
    ByteBuffer name = ByteBuffer.wrap(key);
    if (keys.contains(name)) {
      return 0;
    }
    if (!memory.hasRoomForDirtyKeys(keyBytes)) {
      overflowed = true;
      addSlots(SlotSet.of(IntStream.of(HashSlot.of(key))));
      return OVERFLOW;
    }
    keys.add(name);
    hasGrown |= keys.size() > RETAINED_KEYS;
    count(key, 1);
    return keyCount;
  }

  /** Returns whether they are the first dirty slots. */
  synchronized boolean addSlots(SlotSet added) {
    boolean isFirst = slots.isEmpty();
    slots = isFirst ? added : slots.union(added);
    return isFirst;
  }

  /** Makes everything dirty. */
  synchronized void addAll() {
    slots = SlotSet.ALL;
    while (!keys.isEmpty()) {
      takeKey();
    }
  }

  /** Removes the oldest key, which must exist. */
  synchronized byte[] takeKey() {
    byte[] key = keys.removeFirst().array();
    count(key, -1);
    if (hasGrown && keys.isEmpty()) {
      keys = new LinkedHashSet<>();
      hasGrown = false;
    }
    return key;
  }

  synchronized SlotSet takeSlots() {
    SlotSet taken = slots;
    slots = SlotSet.NONE;
    return taken;
  }

  synchronized SlotSet slots() {
    return slots;
  }

  int keyCount() {
    return keyCount;
  }

  private void count(byte[] key, long sign) {
    long bytes = sign * (KEY_OVERHEAD_BYTES + key.length);
    keyCount = keys.size();
    keyBytes += bytes;
    memory.addDirtyBytes(bytes);
  }

  /** Whether slots are dirty, or being reconciled, because the keys exceeded their memory. */
  boolean hasOverflowed() {
    return overflowed;
  }

  /** Records that the slots from {@link #takeSlots} are no longer dirty. */
  synchronized void onReconciled() {
    if (slots.isEmpty()) {
      overflowed = false;
    }
  }
}
