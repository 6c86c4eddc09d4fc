package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;

/**
 * The memory accounting of a keyspace: the approximate heap size of its keys and values, which is
 * the same on all replicas.
 *
 * <p>Invariant: {@code entryBytes} is the sum of the bytes of the entries in the visible tables.
 */
final class KeyspaceBytes {
  /** Fixed size of the per-slot arrays. */
  static final long EMPTY_BYTES = 16L * HashSlot.COUNT;

  /** Overhead of a TTL, including its heap slot. */
  private static final long TTL_BYTES = 24;

  private final SlotExpiryIndex expiryIndex;
  private long entryBytes;
  private long hiddenBytes;

  KeyspaceBytes(SlotExpiryIndex expiryIndex) {
    this.expiryIndex = expiryIndex;
  }

  /** The size of the whole keyspace, including hidden slots. */
  long total() {
    return EMPTY_BYTES + visible() + hiddenBytes;
  }

  /** The size of the entries in the visible tables, including their TTLs. */
  long visible() {
    return entryBytes + TTL_BYTES * expiryIndex.size();
  }

  /** Records that the entries of a visible table grew by this many bytes, or shrank if negative. */
  void add(SlotTable table, long grown) {
    entryBytes += grown;
    table.bytes += grown;
  }

  /** Adds a whole table to the visible size (sign 1), or removes it (sign -1). */
  void count(SlotTable table, int sign) {
    entryBytes += sign * table.bytes;
  }

  void setHidden(long bytes) {
    hiddenBytes = bytes;
  }

  static long of(SlotTable table) {
    return table.bytes + (table.expiry == null ? 0 : TTL_BYTES * table.expiry.heap.size());
  }

  static long of(KeyEntry entry) {
    return entry.bytes() + (entry instanceof KeyEntry.Expiring ? TTL_BYTES : 0);
  }
}
