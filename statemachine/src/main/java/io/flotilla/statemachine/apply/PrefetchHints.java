package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.Databases;

/**
 * Collects the keys that upcoming commands will access, so that they can be prefetched together.
 */
final class PrefetchHints {
  private final byte[][] keys = new byte[ShardStateMachine.PREFETCH_WINDOW][];
  private int count;

  /** The database of the recorded keys. */
  private int database;

  /** Records the command's key if it has exactly one, in the database of the first key. */
  void add(int keyDatabase, Command command, byte[][] argv) {
    int keyIndex = command.singleKeyIndex();
    if (keyIndex > 0 && keyIndex < argv.length && (count == 0 || keyDatabase == database)) {
      database = keyDatabase;
      keys[count++] = argv[keyIndex];
    }
  }

  /** Prefetches the keys recorded since the last call. */
  void prefetch(Databases databases) {
    if (count > 1) {
      databases.at(database).prefetch(keys, count);
    }
    count = 0;
  }
}
