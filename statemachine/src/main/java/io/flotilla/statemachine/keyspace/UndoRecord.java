package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Checkpoint;
import io.flotilla.statemachine.datatypes.CopyCosts;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The earlier state of the keys that one item has changed, from which {@link Databases#undo}
 * restores them.
 *
 * <p>Saving a large value is cheap, because its {@link Checkpoint} holds only what changes. The
 * sizes that the record reports depend only on replicated state.
 *
 * <p>Confined to the shard loop.
 */
public final class UndoRecord {
  /** The memory of a saved key, beyond its name and value. */
  private static final int KEY_BYTES = 160;

  /** Removing a field with a TTL copies a leaf of the hash and two of its expiration times. */
  private static final int EXPIRED_FIELD_BYTES = 8192;

  /** Limits the memory of a record. */
  public interface Limit {
    /**
     * Called when the record has grown. It may drop the record, or throw to end the item.
     *
     * @param sharedBytes the most that changes to the saved values can add
     */
    void grown(long ownBytes, long sharedBytes);

    /** Called before a command modifies a large value. It may do the same. */
    void beforeCopying();
  }

  /** One key before its first change. */
  static final class Saved {
    final Keyspace keyspace;
    final byte[] key;

    /** Null if the key was absent. */
    @Nullable Value value;

    /** Whether the value is the object that the keyspace had, and may still have. */
    boolean isOriginal;

    /** Set once the original may be modified in place. */
    private @Nullable Checkpoint checkpoint;

    long expiresAtMillis;
    long version;
    int accessBits;

    /** The version that the key had when it was last deleted; negative if it was not. */
    long deletedVersion = -1;

    private Saved(Keyspace keyspace, byte[] key) {
      this.keyspace = keyspace;
      this.key = key;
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
      if (each.checkpoint != null) {
        each.checkpoint.release();
      }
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
    Value value = entry == null ? null : entry.value(keyspace.hash());
    long initialBytes = value == null ? 0 : CopyCosts.initialBytes(value);
    ownBytes += KEY_BYTES + key.length + initialBytes;
    sharedBytes += value == null ? 0 : Math.max(0, CopyCosts.maxBytes(value) - initialBytes);
    if (entry != null) {
      state.value = value;
      state.isOriginal = !entry.isPacked();
      state.expiresAtMillis = entry.keyExpiresAtMillis();
      state.version = entry.version();
      state.accessBits = entry.accessBits();
    }
    limit.grown(ownBytes, sharedBytes);
  }

  /** Called after {@link #beforeWrite} if the stored value may then be modified in place. */
  void beforeModifying(Keyspace keyspace, byte[] key, KeyEntry entry) {
    // After RENAME, the value can be one that was saved under another key.
    if (limit != null && !entry.isPacked() && CopyCosts.isShared(entry.value(keyspace.hash()))) {
      limit.beforeCopying();
    }
    Saved state = limit == null ? null : saved.get(new Saved(keyspace, key));
    if (state != null && state.isOriginal && state.value != null && state.checkpoint == null) {
      state.checkpoint = state.value.checkpoint();
    }
  }

  /** Called before the expired fields of a saved hash are removed, which takes no steps. */
  void beforeExpiringFields(HashValue hash, long nowMillis) {
    if (limit != null) {
      ownBytes += Math.min(hash.footprint(), hash.expiredCount(nowMillis) * EXPIRED_FIELD_BYTES);
      limit.grown(ownBytes, sharedBytes);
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
      if (each.checkpoint != null) {
        each.value = each.checkpoint.rollBack();
      }
      each.keyspace.restore(each);
    }
    saved.clear();
  }
}
