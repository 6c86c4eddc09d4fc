package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Value;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The earlier state of the keys that one item has changed, from which {@link Databases#undo}
 * restores them.
 *
 * <p>Saving a large value is cheap, because its copy shares the unchanged parts. The sizes that the
 * record reports depend only on replicated state.
 *
 * <p>Confined to the shard loop.
 */
public final class UndoRecord {
  /** The memory of a saved key, beyond its name and value. */
  private static final int KEY_BYTES = 160;

  /** A value of up to this size may share nothing with its copy. */
  private static final int SMALL_VALUE_BYTES = 4096;

  /** Limits the memory of a record. */
  @FunctionalInterface
  public interface Limit {
    /**
     * Whether the record may grow to this size. Otherwise it is dropped.
     *
     * @param sharedBytes the size of the large values, which it holds alone only where they change
     */
    boolean allows(long ownBytes, long sharedBytes);
  }

  /** One key before its first change. */
  static final class Saved {
    final Keyspace keyspace;
    final byte[] key;

    /** Null if the key was absent. */
    @Nullable Value value;

    /** Whether the value is the object that the keyspace had, and may still have. */
    boolean isOriginal;

    long expiresAtMillis;
    long version;
    int accessBits;

    /** The version that the key had when it was last deleted; negative if it was not. */
    long deletedVersion = -1;

    private Saved(Keyspace keyspace, byte[] key) {
      this.keyspace = keyspace;
      this.key = key;
    }

    private void detach() {
      if (isOriginal && value != null) {
        value = value.copy();
        isOriginal = false;
      }
    }
  }

  private final Map<Saved, Saved> saved = new TreeMap<>(UndoRecord::compare);
  private final Tombstones tombstones;
  private @Nullable Limit limit;
  private long ownBytes;
  private long sharedBytes;

  UndoRecord(Tombstones tombstones) {
    this.tombstones = tombstones;
  }

  private static int compare(Saved one, Saved other) {
    int byDatabase = Integer.compare(one.keyspace.database(), other.keyspace.database());
    return byDatabase != 0 ? byDatabase : Arrays.compare(one.key, other.key);
  }

  /** Starts recording changes. */
  public void begin(Limit newLimit) {
    limit = newLimit;
    ownBytes = 0;
    sharedBytes = 0;
  }

  /** Stops recording, which makes the changes so far permanent. */
  public void drop() {
    limit = null;
    for (Saved each : saved.values()) {
      if (each.deletedVersion >= 0) {
        Keyspace keyspace = each.keyspace;
        tombstones.add(keyspace.database(), keyspace.hash().hash(each.key), each.deletedVersion);
      }
    }
    saved.clear();
  }

  /** Whether it has begun and has not been dropped. */
  public boolean isRecording() {
    return limit != null;
  }

  /** Called before a key is inserted, replaced, deleted or given another expiration time. */
  void beforeWrite(Keyspace keyspace, byte[] key, @Nullable KeyEntry entry) {
    if (limit == null) {
      return;
    }
    Saved state = new Saved(keyspace, key);
    if (saved.putIfAbsent(state, state) != null) {
      return;
    }
    long valueBytes = entry == null ? 0 : entry.bytes();
    ownBytes += KEY_BYTES + key.length + Math.min(valueBytes, SMALL_VALUE_BYTES);
    sharedBytes += Math.max(0, valueBytes - SMALL_VALUE_BYTES);
    if (!limit.allows(ownBytes, sharedBytes)) {
      drop();
    } else if (entry != null) {
      state.value = entry.value(keyspace.hash());
      state.isOriginal = !entry.isPacked();
      state.expiresAtMillis = entry.keyExpiresAtMillis();
      state.version = entry.version();
      state.accessBits = entry.accessBits();
    }
  }

  /** Called after {@link #beforeWrite} if the stored value may then be modified in place. */
  void beforeModifying(Keyspace keyspace, byte[] key) {
    Saved state = limit == null ? null : saved.get(new Saved(keyspace, key));
    if (state != null) {
      state.detach();
    }
  }

  /**
   * Returns whether the tombstone of a deleted key is only added once the deletion is permanent.
   */
  boolean defersTombstone(Keyspace keyspace, byte[] key, long version) {
    Saved state = limit == null ? null : saved.get(new Saved(keyspace, key));
    if (state != null) {
      state.deletedVersion = version;
    }
    return state != null;
  }

  /** Restores the keys, and stops recording. */
  void restore() {
    limit = null;
    for (Saved each : saved.values()) {
      each.detach(); // A walk may have taken over a removed value.
      each.keyspace.restore(each);
    }
    saved.clear();
  }
}
