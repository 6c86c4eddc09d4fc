package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.Set;
import java.util.TreeSet;

/**
 * The keys that a request may use, and for whose locks it therefore waits: single keys, whole slots
 * of database 0, and whole databases.
 *
 * <p>Not thread-safe.
 */
public final class LockFootprint {
  private static final int ALL_DATABASES = (1 << Databases.COUNT) - 1;

  private final Set<DatabaseKey> keys = new TreeSet<>();
  private final Set<Integer> wholeSlots = new TreeSet<>();

  /** The whole slots, and those of the keys in database 0. */
  private final Set<Integer> usedSlots = new TreeSet<>();

  // One bit per database.
  private int wholeDatabases;
  private int usedDatabases;

  /** The keys that a LOCK step takes. */
  public static LockFootprint of(TransactionStep.Lock lock) {
    LockFootprint footprint = new LockFootprint();
    lock.keys().forEach(footprint::addKey);
    footprint.wholeDatabases |= lock.databases();
    footprint.usedDatabases |= lock.databases();
    return footprint;
  }

  /** The keys that move with these slots. */
  public static LockFootprint of(SlotSet slots) {
    LockFootprint footprint = new LockFootprint();
    slots.stream().forEach(footprint::addSlot);
    for (int database = Databases.FIRST + 1; database < Databases.COUNT; database++) {
      if (slots.has(Databases.anchorSlot(database))) {
        footprint.addDatabase(database);
      }
    }
    return footprint;
  }

  void addKey(DatabaseKey key) {
    keys.add(key);
    usedDatabases |= 1 << key.database();
    if (key.database() == Databases.FIRST) {
      usedSlots.add(key.owningSlot());
    }
  }

  void addSlot(int slot) {
    wholeSlots.add(slot);
    usedSlots.add(slot);
    usedDatabases |= 1 << Databases.FIRST;
  }

  void addDatabase(int database) {
    wholeDatabases |= 1 << database;
    usedDatabases |= 1 << database;
  }

  void addAllDatabases() {
    wholeDatabases = ALL_DATABASES;
    usedDatabases = ALL_DATABASES;
  }

  /** Adds all keys of the other footprint. */
  public void addAll(LockFootprint other) {
    keys.addAll(other.keys);
    wholeSlots.addAll(other.wholeSlots);
    usedSlots.addAll(other.usedSlots);
    wholeDatabases |= other.wholeDatabases;
    usedDatabases |= other.usedDatabases;
  }

  /** Whether a key can be in both. The cost depends on the smaller of the two. */
  public boolean overlaps(LockFootprint other) {
    return (wholeDatabases & other.usedDatabases) != 0
        || (usedDatabases & other.wholeDatabases) != 0
        || intersect(wholeSlots, other.usedSlots)
        || intersect(usedSlots, other.wholeSlots)
        || intersect(keys, other.keys);
  }

  private static <T> boolean intersect(Set<T> one, Set<T> other) {
    return one.size() <= other.size()
        ? !one.isEmpty() && one.stream().anyMatch(other::contains)
        : intersect(other, one);
  }

  /** Whether one of its keys is locked by a transaction whose first LOCK is not after this time. */
  boolean meetsSince(OpenTransactions locks, long millis) {
    if (keys.stream()
        .map(locks::holderOf)
        .anyMatch(holder -> holder != null && holder.timeMillis <= millis)) {
      return true;
    }
    return (wholeDatabases != 0 || !wholeSlots.isEmpty())
        && locks.holders().stream()
            .anyMatch(holder -> holder.timeMillis <= millis && meetsWithoutName(holder));
  }

  /**
   * Whether a transaction has locked one of its databases, or a key in a whole slot or database.
   */
  boolean meetsWithoutName(OpenTransactions.Holder holder) {
    return (holder.databases & usedDatabases) != 0
        || holder.hasLocksIn(wholeDatabases)
        || (!wholeSlots.isEmpty() && holder.keys.stream().anyMatch(this::isInWholeSlot));
  }

  private boolean isInWholeSlot(DatabaseKey key) {
    return key.database() == Databases.FIRST && wholeSlots.contains(key.owningSlot());
  }

  /** Whether one of its keys is locked. */
  boolean meets(OpenTransactions locks) {
    for (int database = 0; database < Databases.COUNT; database++) {
      if ((wholeDatabases >> database & 1) != 0 && locks.hasLocksInDatabase(database)) {
        return true;
      }
    }
    return wholeSlots.stream().anyMatch(locks::hasLocksInSlot)
        || keys.stream().anyMatch(key -> locks.holderOf(key) != null);
  }
}
