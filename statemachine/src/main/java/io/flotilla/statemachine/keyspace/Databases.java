package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.SipHash;

/**
 * A shard's databases: one keyspace for each number that a client may select. All code that runs
 * commands on keys, or moves, saves or counts them, gets its keyspace here.
 *
 * <p>Invariant: there is one database, number {@link #FIRST}.
 *
 * <p>Confined to the shard loop.
 */
public final class Databases {
  /** The default database. */
  public static final int FIRST = 0;

  private final Keyspace first;

  /** Creates empty databases that use this hash function for their keys. */
  public Databases(SipHash hash) {
    first = new Keyspace(hash);
  }

  /** Returns the keyspace of the database with this number. */
  public Keyspace at(int number) {
    if (number != FIRST) {
      throw new IllegalArgumentException("no such database: " + number);
    }
    return first;
  }
}
