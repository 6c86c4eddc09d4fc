package io.flotilla.search.replica;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * The keys and slots in which an index may differ from the keyspace. A key that exceeds the memory
 * limit makes its whole slot dirty. Initially all slots are dirty.
 *
 * <p>Thread-safe.
 */
final class PendingChanges {
  /** A linked hash entry, a buffer and an array header. */
  private static final int KEY_OVERHEAD_BYTES = 120;

  private final IndexerMemory memory;
  private final SequencedSet<ByteBuffer> keys = new LinkedHashSet<>();
  private final BitSet slots = new BitSet();
  private long keyBytes;
  private volatile int keyCount;
  private volatile boolean overflowed;

  PendingChanges(IndexerMemory memory) {
    this.memory = memory;
    slots.set(0, HashSlot.COUNT);
  }

  synchronized void addKey(byte[] key) {
    if (!slots.isEmpty() && slots.get(HashSlot.of(key))) {
      return;
    }
    ByteBuffer name = ByteBuffer.wrap(key);
    if (keys.contains(name)) {
      return;
    }
    if (memory.hasRoomForDirtyKeys(keyBytes)) {
      keys.add(name);
      count(key, 1);
    } else {
      overflowed = true;
      slots.set(HashSlot.of(key));
    }
  }

  synchronized void addSlot(int slot) {
    slots.set(slot);
  }

  /** Makes everything dirty, which takes no memory until {@link #takeSlots}. */
  synchronized void addAll() {
    slots.set(0, HashSlot.COUNT);
    while (!keys.isEmpty()) {
      takeKey();
    }
  }

  /** Removes the oldest key, which must exist. */
  synchronized byte[] takeKey() {
    byte[] key = keys.removeFirst().array();
    count(key, -1);
    return key;
  }

  synchronized SlotSet takeSlots() {
    SlotSet taken = slots();
    slots.clear();
    return taken;
  }

  synchronized SlotSet slots() {
    return slots.isEmpty() ? SlotSet.NONE : SlotSet.of(slots.toLongArray());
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
