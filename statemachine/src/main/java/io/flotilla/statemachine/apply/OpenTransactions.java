package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.LongArrays;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The locks and commit records of a shard's transactions across shards. Replicated state.
 *
 * <p>Invariants: a key has at most one holder; a holder of the whole shard is the only holder; the
 * shard serves the slot of every locked key, and nothing but its holder's effects changes that key.
 */
final class OpenTransactions {
  /** The memory of a holder, a record or a locked key, apart from names and effects. */
  private static final int OVERHEAD_BYTES = 160;

  /** The locks of one attempt. */
  static final class Holder {
    final TransactionId id;

    /** The replicated time at its first LOCK, and the settings with which its calls run. */
    final long timeMillis;

    final Map<String, String> settings;

    final List<DatabaseKey> keys = new ArrayList<>();

    /** One bit for each database that it has locked whole. */
    int databases;

    /** One bit for each database that has one of its {@link #keys}. */
    private int databasesOfKeys;

    long bytes = OVERHEAD_BYTES;

    /** The limits of the entry with its last LOCK; null after a restore. Not replicated. */
    ReservedGrowth.@Nullable AtLock lastLock;

    /** See {@link OpenTransaction#activity}. Not replicated. */
    long activity;

    private Holder(TransactionId id, long timeMillis, Map<String, String> settings) {
      this.id = id;
      this.timeMillis = timeMillis;
      this.settings = settings;
    }

    boolean hasWholeShard() {
      return databases == TransactionStep.Lock.ALL_DATABASES;
    }

    /** Whether it has locked one of these databases or a key in one. Takes constant time. */
    boolean hasLocksIn(int someDatabases) {
      return ((databases | databasesOfKeys) & someDatabases) != 0;
    }
  }

  /** The effects of a committed transaction that other shards may not have applied yet. */
  static final class CommitRecord {
    final long timeMillis;
    final SortedMap<ShardId, Effects> effects;

    /** See {@link OpenTransaction#activity}. Not replicated. */
    long activity;

    CommitRecord(long timeMillis, SortedMap<ShardId, Effects> effects) {
      this.timeMillis = timeMillis;
      this.effects = effects;
    }

    private long bytes() {
      return effects.values().stream()
          .mapToLong(each -> OVERHEAD_BYTES + each.bytes().length)
          .sum();
    }
  }

  private final NavigableMap<TransactionId, Holder> holders = new TreeMap<>();
  private final NavigableMap<TransactionId, CommitRecord> records = new TreeMap<>();
  private final NavigableMap<DatabaseKey, Holder> byKey = new TreeMap<>();
  private final @Nullable Holder[] ofDatabase = new Holder[Databases.COUNT];
  private final LongArrays longArrays = new LongArrays();
  private long bytes;

  /** The number of locked keys in each slot of database 0 that has any. */
  private final Map<Integer, Integer> keysInSlot = new TreeMap<>();

  /** See {@link LockChecks#releases}. Not replicated. */
  private long releases;

  /** Whether nothing is locked. */
  boolean isEmpty() {
    return holders.isEmpty();
  }

  /** The transaction that has locked this key or its database; null if there is none. */
  @Nullable Holder holderOf(DatabaseKey key) {
    Holder ofAllKeys = ofDatabase[key.database()];
    return ofAllKeys != null ? ofAllKeys : byKey.get(key);
  }

  boolean isLockedByName(DatabaseKey key) {
    return byKey.containsKey(key);
  }

  /** Whether a key of database 0 in this slot is locked. */
  boolean hasLocksInSlot(int slot) {
    return ofDatabase[Databases.FIRST] != null || keysInSlot.containsKey(slot);
  }

  boolean hasLocksInDatabase(int database) {
    DatabaseKey first = byKey.ceilingKey(new DatabaseKey(database, new byte[0]));
    return ofDatabase[database] != null || (first != null && first.database() == database);
  }

  boolean isLockedWhole(int database) {
    return ofDatabase[database] != null;
  }

  /** The number of keys that are locked by name. */
  int lockedKeys() {
    return byKey.size();
  }

  long releases() {
    return releases;
  }

  private void countInSlot(DatabaseKey key, int change) {
    if (key.database() == Databases.FIRST) {
      keysInSlot.merge(
          key.owningSlot(), change, (old, added) -> old + added == 0 ? null : old + added);
    }
  }

  /** A transaction whose locks prevent this one from being granted; null if there is none. */
  @Nullable Holder conflict(TransactionStep.Lock lock) {
    return conflict(lock, Long.MAX_VALUE);
  }

  /** The same among the transactions whose first LOCK is not later than this time. */
  @Nullable Holder conflict(TransactionStep.Lock lock, long sinceMillis) {
    if (lock.databases() != 0) {
      Holder own = holders.get(lock.id());
      boolean wholeShard =
          (lock.databases() | (own == null ? 0 : own.databases))
              == TransactionStep.Lock.ALL_DATABASES;
      for (Holder each : holders.values()) {
        if (isOther(each, lock, sinceMillis) && (wholeShard || each.hasLocksIn(lock.databases()))) {
          return each;
        }
      }
    }
    for (DatabaseKey key : lock.keys()) {
      Holder holder = holderOf(key);
      if (holder != null && isOther(holder, lock, sinceMillis)) {
        return holder;
      }
    }
    Holder first = ofDatabase[Databases.FIRST];
    return first != null && first.hasWholeShard() && isOther(first, lock, sinceMillis)
        ? first
        : null;
  }

  private static boolean isOther(Holder holder, TransactionStep.Lock lock, long sinceMillis) {
    return holder.timeMillis <= sinceMillis && !holder.id.equals(lock.id());
  }

  @Nullable Holder holder(TransactionId id) {
    return holders.get(id);
  }

  Collection<Holder> holders() {
    return Collections.unmodifiableCollection(holders.values());
  }

  /**
   * Grants locks that have no {@link #conflict}. The time and settings count only for an attempt's
   * first.
   */
  Holder lock(
      TransactionId id,
      long timeMillis,
      Map<String, String> settings,
      List<DatabaseKey> keys,
      int databases) {
    Holder holder = holders.get(id);
    if (holder == null) {
      holder = new Holder(id, timeMillis, settings);
      holders.put(id, holder);
      bytes += OVERHEAD_BYTES;
    }
    for (DatabaseKey key : keys) {
      if (byKey.put(key, holder) == null) {
        holder.keys.add(key);
        holder.databasesOfKeys |= 1 << key.database();
        countInSlot(key, 1);
        holder.bytes += OVERHEAD_BYTES + key.key().length;
        bytes += OVERHEAD_BYTES + key.key().length;
        longArrays.add(key.key());
      }
    }
    holder.databases |= databases;
    setHolder(databases, holder);
    return holder;
  }

  private void setHolder(int databases, @Nullable Holder holder) {
    for (int rest = databases; rest != 0; rest &= rest - 1) {
      ofDatabase[Integer.numberOfTrailingZeros(rest)] = holder;
    }
  }

  void unlock(Holder holder) {
    holders.remove(holder.id);
    releases++;
    for (DatabaseKey key : holder.keys) {
      byKey.remove(key);
      countInSlot(key, -1);
      longArrays.remove(key.key());
    }
    bytes -= holder.bytes;
    setHolder(holder.databases, null);
  }

  @Nullable CommitRecord record(TransactionId id) {
    return records.get(id);
  }

  SortedMap<TransactionId, CommitRecord> records() {
    return Collections.unmodifiableSortedMap(records);
  }

  void addRecord(TransactionId id, CommitRecord record) {
    records.put(id, record);
    bytes += record.bytes();
    record.effects.values().forEach(each -> longArrays.add(each.bytes()));
  }

  void forget(TransactionId id) {
    CommitRecord record = records.remove(id);
    if (record != null) {
      bytes -= record.bytes();
      record.effects.values().forEach(each -> longArrays.remove(each.bytes()));
    }
  }

  /** The approximate memory of all locks and records. */
  long bytes() {
    return bytes;
  }

  /** The {@linkplain LongArrays padding} of those, which {@link #bytes} does not include. */
  long paddingBytes(LongUnaryOperator paddingOfArray) {
    return longArrays.paddingBytes(paddingOfArray);
  }

  List<OpenTransaction> describe(long appliedIndex) {
    List<OpenTransaction> all = new ArrayList<>();
    holders.forEach((id, each) ->
        all.add(
            new OpenTransaction(
                id,
                each.timeMillis,
                each.keys.size(),
                each.databases != 0,
                null,
                each.activity,
                appliedIndex)));
    records.forEach((id, each) ->
        all.add(
            new OpenTransaction(
                id, each.timeMillis, 0, false, each.effects, each.activity, appliedIndex)));
    return all;
  }
}
