package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.datatypes.PackedValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;

/**
 * The memory accounting of a keyspace: the approximate heap size of its keys and values. It depends
 * only on their content and the feature level, so it is the same on all replicas.
 *
 * <p>A key is counted as if it were stored in objects. What packing saves is summed separately, so
 * that raising the feature level subtracts it without visiting any key.
 *
 * <p>Invariant: {@code entryBytes} and {@code savedBytes} are sums over the visible tables.
 */
public final class KeyspaceBytes {
  /** Fixed size of the per-slot arrays. */
  static final long EMPTY_BYTES = 16L * HashSlot.COUNT;

  /** Heap allocation granularity. */
  static final int WORD_BYTES = 8;

  /** Overhead of a key's objects and of its place in a range. */
  private static final int KEY_BYTES = 72;

  private static final long TTL_BYTES = 24;

  // The objects that a packed key does without.
  private static final int STRING_OBJECT_BYTES = 40;
  private static final int COLLECTION_OBJECT_BYTES = 96;

  /** The typical fraction of a page that is dead or free. */
  private static final int UNUSED_FRACTION = 16;

  private final SlotExpiryIndex expiryIndex;
  private final SharedKeyspaceState shared;
  private long entryBytes;
  private long savedBytes;
  private long hiddenBytes;

  KeyspaceBytes(SlotExpiryIndex expiryIndex, SharedKeyspaceState shared) {
    this.expiryIndex = expiryIndex;
    this.shared = shared;
  }

  /** The counted size of a key without its TTL, at a feature level that counts packed sizes. */
  public static long ofKey(byte[] key, Value value) {
    int words = words(key, value);
    PackedValue packed = PackedValue.of(value);
    return (long) words * WORD_BYTES - (packed == null ? 0 : savedBytes(packed.format(), words));
  }

  /** The size of a key that is stored in objects, capped at 16 GiB. */
  static int words(byte[] key, Value value) {
    long bytes = value.footprint() + KEY_BYTES + key.length;
    return (int) Math.min(Integer.MAX_VALUE, (bytes + WORD_BYTES - 1) / WORD_BYTES);
  }

  /** How much less a key of this size takes in a page. */
  static int savedBytes(PackedValue.Format format, int words) {
    int objectBytes = format.isString() ? STRING_OBJECT_BYTES : COLLECTION_OBJECT_BYTES;
    return Math.max(0, objectBytes - words / (UNUSED_FRACTION / WORD_BYTES));
  }

  /** The size of the whole keyspace, including hidden slots. */
  long total() {
    return EMPTY_BYTES + visible() + hiddenBytes;
  }

  /** The size of the entries in the visible tables, including their TTLs. */
  long visible() {
    return counted(entryBytes, savedBytes, expiryIndex.size());
  }

  /** Records that the entries of a visible table grew by these amounts, or shrank if negative. */
  void add(SlotTable table, long grown, long saved) {
    entryBytes += grown;
    savedBytes += saved;
    table.bytes += grown;
    table.savedBytes += saved;
  }

  /** Adds a whole table to the visible size (sign 1), or removes it (sign -1). */
  void count(SlotTable table, int sign) {
    entryBytes += sign * table.bytes;
    savedBytes += sign * table.savedBytes;
  }

  void setHidden(long bytes) {
    hiddenBytes = bytes;
  }

  long of(SlotTable table) {
    return counted(table.bytes, table.savedBytes, table.expiry == null ? 0 : table.expiry.keys);
  }

  long of(KeyEntry entry) {
    return counted(entry.bytes(), entry.savedBytes(), entry.dueMillis() == Expirable.NEVER ? 0 : 1);
  }

  private long counted(long bytes, long saved, int ttls) {
    return bytes - (shared.countsPackedSizes ? saved : 0) + TTL_BYTES * ttls;
  }
}
