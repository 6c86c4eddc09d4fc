package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.OptionalLong;
import java.util.function.BiPredicate;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The values of database 0, and their changes, for a cache outside the replicated state. Hidden
 * slots are included. Nothing here changes the keyspace or counts as an access.
 *
 * <p>Confined to the shard loop.
 */
public final class StoredValues {
  /** Called in the middle of a write, so it must neither throw nor read the keyspace. */
  public interface Listener {
    /** Called when a key gains or loses a value of this type, or that value or its TTL changes. */
    void changed(byte[] key, DataType<?> type);

    /** Called when all keys of these slots are deleted. */
    void cleared(SlotSet slots);

    /** Called when all keys are replaced. */
    void replaced();
  }

  /**
   * A key at one point in time.
   *
   * @param value may be passed to another thread; null if it is absent or has another type
   * @param dueMillis when the key or its first field expires; {@link Long#MAX_VALUE} if never
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Copy(byte[] key, @Nullable Value value, long dueMillis) {
    /** Removes the expired fields from the value, which can take long, and returns the rest. */
    public @Nullable Value withoutExpired(long nowMillis) {
      if (dueMillis <= nowMillis && value instanceof HashValue hash) {
        hash.removeExpired(nowMillis, Long.MAX_VALUE);
      }
      return value == null || value.isEmpty() ? null : value;
    }
  }

  /** Where a scan of the slots continues. Keys may change in between. */
  public record Position(int slot, long hash) {
    public static final Position START = new Position(0, 0);
    public static final Position END = new Position(HashSlot.COUNT, 0);
  }

  private @Nullable Listener listener;
  private Databases databases;

  public StoredValues(Databases databases) {
    this.databases = databases;
  }

  /** Sets the listener; null for none. */
  public void listen(@Nullable Listener newListener) {
    listener = newListener;
    databases.storeListener(newListener);
  }

  /** Switches to these databases. */
  public void rebind(Databases current) {
    if (!current.equals(databases)) {
      databases.storeListener(null);
      databases = current;
      current.storeListener(listener);
      if (listener != null) {
        listener.replaced();
      }
    }
  }

  /** Copies a key, unless it has expired at this time. */
  public Copy copy(byte[] key, DataType<?> type, long nowMillis) {
    KeyEntry entry = keyspace().find(key);
    if (entry == null || !entry.type().equals(type)) {
      return new Copy(key, null, Long.MAX_VALUE);
    }
    if (orMax(entry.keyExpiresAtMillis()) <= nowMillis) {
      return new Copy(key, null, entry.keyExpiresAtMillis()); // A lock's holder may still keep it.
    }
    Value stored = entry.value(keyspace().hash());
    return new Copy(key, entry.isPacked() ? stored : stored.copy(), orMax(entry.dueMillis()));
  }

  /**
   * Visits a slot's keys in hash order until the visitor declines one.
   *
   * @return the hash from which to continue; empty at the end of the slot
   */
  public OptionalLong scan(int slot, long fromHash, BiPredicate<byte[], DataType<?>> visitor) {
    Keyspace keyspace = keyspace();
    KeyRange range = keyspace.maybeRange(slot, fromHash);
    int index = range == null ? 0 : range.firstAtLeast(fromHash, new byte[0], keyspace.hash());
    while (range != null) {
      for (; index < range.size; index++) {
        KeyEntry entry = range.at(index);
        if (!visitor.test(entry.key(), entry.type())) {
          return OptionalLong.of(keyspace.hashOf(entry.key()));
        }
      }
      range = keyspace.table(slot).after(range);
      index = 0;
    }
    return OptionalLong.empty();
  }

  /** See {@link Copy#dueMillis}. */
  public long dueMillis(byte[] key) {
    KeyEntry entry = keyspace().find(key);
    return entry == null ? Long.MAX_VALUE : orMax(entry.dueMillis());
  }

  /**
   * Visits the keys of one type that are due by this time, with their due times. A key may be
   * visited again by the next call.
   *
   * @param maxWork about how many ranges and due keys of any type it may pass
   */
  public Position forEachDue(
      SlotSet slots,
      Position from,
      int maxWork,
      DataType<?> type,
      long millis,
      ObjLongConsumer<byte[]> visitor) {
    int work = 0;
    for (int slot = from.slot; slot < HashSlot.COUNT; slot++) {
      SlotTable table = slots.has(slot) ? keyspace().maybeTable(slot) : null;
      if (table == null || table.expiry == null || table.expiry.expiresAtMillis() > millis) {
        continue;
      }
      KeyRange range = table.rangeOf(slot == from.slot ? from.hash : 0);
      for (; range != null; range = table.after(range)) {
        if (work++ >= maxWork) {
          return new Position(slot, (long) range.prefix << (Long.SIZE - range.depth));
        }
        boolean hasDueKeys = range.expiring > 0 && range.expiresAtMillis() <= millis;
        for (int i = 0; hasDueKeys && i < range.size; i++) {
          if (orMax(range.dueMillis(i)) <= millis) {
            work++;
            KeyEntry entry = range.at(i);
            if (entry.type().equals(type)) {
              visitor.accept(entry.key(), range.dueMillis(i));
            }
          }
        }
      }
    }
    return Position.END;
  }

  private Keyspace keyspace() {
    return databases.at(Databases.FIRST);
  }

  private static long orMax(long expiresAtMillis) {
    return expiresAtMillis == Expirable.NEVER ? Long.MAX_VALUE : expiresAtMillis;
  }
}
