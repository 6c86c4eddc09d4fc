package io.flotilla.statemachine.command;

import io.flotilla.statemachine.keyspace.Databases;
import java.util.Arrays;

/** A key with the number of its database. Ordered by database, then by unsigned bytes. */
@SuppressWarnings("ArrayRecordComponent") // only used in sorted collections and lists
public record DatabaseKey(int database, byte[] key) implements Comparable<DatabaseKey> {
  /** A key of database 0. */
  public DatabaseKey(byte[] key) {
    this(Databases.FIRST, key);
  }

  /** The slot whose owner stores the key. */
  public int owningSlot() {
    return Databases.owningSlot(database, key);
  }

  @Override
  public int compareTo(DatabaseKey other) {
    return database != other.database
        ? Integer.compare(database, other.database)
        : Arrays.compareUnsigned(key, other.key);
  }
}
